"""api.py: the verbs of the Kubernetes API."""

import re
from dataclasses import dataclass
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import admission
import budgets
import patches
from kinds import CLUSTER, KINDS, LEASE, POD, Json, Kind, Refusal, dig
from schema import Findings, normalize
from store import Store, conflict
from values import parse, parse_selector, selects, without

PATH = re.compile(r"/apis?/((?:[^/]+/)?v1)(?:/namespaces/([^/]+))?/([^/]+)"
                  r"(?:/([^/]+)(?:/([^/]+))?)?")
PARAMETERS = {"fieldManager", "fieldValidation", "force", "labelSelector",
              "limit", "continue"}
MERGE, APPLY = "application/merge-patch+json", "application/apply-patch+yaml"
BODY_LEN_MAX = 3 << 20


@dataclass
class Request:
    user: str
    method: str
    url: str
    content_type: str
    accept: str
    body: bytes


class Call:
    """One request that is being served.  The caller holds the store's lock."""

    # The unsent items of lists, by their tokens.  All pages have one version.
    pages: dict[str, tuple[str, list[Json]]] = {}

    def __init__(self, store: Store, rights: admission.Rights,
                 request: Request) -> None:
        self.store, self.rights, self.request = store, rights, request
        url = urlsplit(request.url)
        match = PATH.fullmatch(url.path)
        if not match or match[3] not in KINDS or (
                KINDS[match[3]].api_version != match[1]):
            raise Refusal(404, "the server could not find the requested "
                          "resource")
        self.kind = KINDS[match[3]]
        self.schema = store.schemas[self.kind]
        _, self.space, _, self.name, self.part = match.groups("")
        self.query = dict(parse_qsl(url.query))
        if self.query.keys() - PARAMETERS:
            raise Refusal(500, f"the mock lacks a parameter of {url.query}")

    def serve(self) -> tuple[int, Json]:
        verb = {"GET": "get" if self.name else "list", "POST": "create",
                "PUT": "update", "PATCH": "patch",
                "DELETE": "delete" if self.name else "deletecollection"}[
                    self.request.method]
        self.authorize(verb)
        if len(self.request.body) > BODY_LEN_MAX:
            raise Refusal(413, f"limit is {BODY_LEN_MAX}")
        if (self.kind, self.part, verb) == (POD, "eviction", "create"):
            return self.evict()
        if self.part and (self.part != "status" or not self.kind.has_status):
            raise Refusal(404, f"the mock lacks the subresource {self.part}")
        if verb == "list":
            return 200, self.read_page()
        if verb == "get":
            return 200, self.project(self.get(), "PartialObjectMetadata")
        if verb == "create" and not self.name:
            return self.write(None, self.decode(self.read_body(), 400))
        if verb == "update" and self.name:
            return self.replace()
        if verb == "patch" and self.name:
            return self.patch()
        if verb == "delete" and not self.part:
            return self.delete()
        raise Refusal(405, "the server does not allow this method")

    def authorize(self, verb: str) -> None:
        resource = self.kind.plural + ("/" + self.part if self.part else "")
        if not self.rights.allow(self.request.user, verb, self.kind.group,
                                 resource, self.space, self.name):
            raise Refusal(
                403, f'{self.kind.plural} is forbidden: User '
                f'"{self.request.user}" cannot {verb} resource "{resource}" '
                f'in API group "{self.kind.group}"')

    # ---- reading ------------------------------------------------------------

    def get(self) -> Json:
        return self.store.get(self.kind, self.space, self.name)

    def wants(self, form: str) -> bool:
        """Return true if the first usable media type asks for this form."""
        for media in (self.request.accept or "*/*").split(","):
            name, *options = media.replace(" ", "").split(";")
            if name not in ("application/json", "*/*"):
                continue
            if not any(option.startswith("as=") for option in options):
                return False
            if {"as=" + form, "g=meta.k8s.io", "v=v1"} <= set(options):
                return True
        raise Refusal(406, "no media type is acceptable")

    def project(self, obj: Json, form: str) -> Json:
        if not self.wants(form):
            return obj
        return {"kind": "PartialObjectMetadata",
                "apiVersion": "meta.k8s.io/v1", "metadata": obj["metadata"]}

    def select(self) -> list[Json]:
        selector = parse_selector(self.query.get("labelSelector", ""))
        return [obj for obj in self.store.all(self.kind, self.space)
                if selects(selector, obj)]

    def read_page(self) -> Json:
        form = "PartialObjectMetadataList"
        token = self.query.get("continue")
        if token and token not in self.pages:
            raise Refusal(400, "invalid continue token")
        version, items = self.pages[token] if token else (
            str(self.store.version), self.select())
        meta = {"resourceVersion": version}
        limit = int(self.query.get("limit", 0)) or len(items)
        if len(items) > limit:
            meta["continue"] = f"eyJ2Ijo-_{len(self.pages)}"
            self.pages[meta["continue"]] = version, items[limit:]
        items = [self.project(obj, form) for obj in items[:limit]]
        if self.wants(form):
            return {"kind": form, "apiVersion": "meta.k8s.io/v1",
                    "metadata": meta, "items": items or None}
        if self.kind != CLUSTER:
            items = [without(obj, ["kind", "apiVersion"]) for obj in items]
        return {"kind": self.kind.name + "List", "metadata": meta,
                "apiVersion": self.kind.api_version, "items": items}

    # ---- writing ------------------------------------------------------------

    def read_body(self, *types: str) -> Json:
        media = self.request.content_type
        if media not in (types or ("application/json", "application/yaml")):
            raise Refusal(415, f"the media type {media} is not supported")
        body = parse(self.request.body, media.endswith("yaml") or
                     self.request.user == admission.ADMIN)
        if not isinstance(body, dict):
            raise Refusal(400, "the body is not an object")
        return body

    def decode(self, obj: Json, code: int) -> Json:
        """Check the types and the names, and add the namespace."""
        found = Findings()
        normalize(self.schema, obj, "", found)
        is_apply = self.request.content_type == APPLY
        if found.unknown and is_apply:
            raise Refusal(code, "failed to create typed patch object: "
                          f"{found.unknown[0]}: field not declared in schema")
        if found.unknown and self.query.get("fieldValidation") == "Strict":
            raise Refusal(code, "strict decoding error: unknown field "
                          f'"{found.unknown[0][1:]}"')
        if found.mistyped and (is_apply or self.kind != CLUSTER):
            raise Refusal(code, found.mistyped[0])
        meta = dict(obj.get("metadata") or {})
        needs_type = is_apply or self.kind == CLUSTER
        for key, value in (("apiVersion", self.kind.api_version),
                           ("kind", self.kind.name)):
            if obj.get(key, None if needs_type else value) != value:
                raise Refusal(400, f"the {key} must be {value}")
        if self.name and meta.get("name") != self.name:
            raise Refusal(400, "the name of the object does not match the name "
                          "on the URL")
        if self.kind.has_namespace and (
                meta.setdefault("namespace", self.space) != self.space):
            raise Refusal(400, "the namespace of the provided object does not "
                          "match the namespace sent on the request")
        return {**obj, "metadata": meta}

    def admit(self, kind: Kind, obj: Json, old: Json | None) -> None:
        admission.check_owners(self.rights, self.request.user, kind, obj, old)
        admission.admit(self.store, kind, obj, old)

    def manager(self, operation: str) -> patches.Manager:
        return self.query.get("fieldManager", "curl"), operation, self.part

    def owners(self, obj: Json | None) -> patches.Owners:
        return self.store.owners.get(dig(obj, "metadata.uid"), {})

    def write(self, old: Json | None, obj: Json,
              owners: patches.Owners | None = None) -> tuple[int, Json]:
        before = self.owners(old)
        if old is None:
            new = self.store.create(self.kind, obj, self.admit)
        else:
            new = self.store.update(self.kind, old, obj, self.part == "status",
                                    self.admit)
        self.store.owners[new["metadata"]["uid"]] = (
            owners or patches.record_update(self.schema, old or {}, new, before,
                                            self.manager("Update")))
        return 201 if old is None else 200, new

    def replace(self) -> tuple[int, Json]:
        obj = self.decode(self.read_body(), 400)
        old = self.store.find(self.kind, self.space, self.name)
        if old is None and self.kind != LEASE:
            self.get()
        if obj["metadata"].get("uid") not in (None, dig(old, "metadata.uid")):
            raise conflict(self.kind, self.name, "Precondition failed: UID")
        if old is None:
            self.authorize("create")
            obj["metadata"].pop("resourceVersion", None)
        return self.write(old, obj)

    def patch(self) -> tuple[int, Json]:
        body = self.read_body(MERGE, APPLY)
        if self.request.content_type == APPLY:
            return self.apply(body)
        if "force" in self.query:
            raise Refusal(422, "force: may be specified only for an apply")
        old = self.get()
        obj = self.decode(patches.merge_patch(old, body), 422)
        return self.write(old, obj)

    def apply(self, body: Json) -> tuple[int, Json]:
        if "fieldManager" not in self.query:
            raise Refusal(422, "fieldManager: is required for apply patch")
        old = self.get() if self.part else self.store.find(
            self.kind, self.space, self.name)
        wanted = self.decode(body, 500)
        if "managedFields" in wanted["metadata"]:
            raise Refusal(400, "metadata.managedFields must be nil")
        if old is None:
            self.authorize("create")
            if wanted["metadata"].get("uid"):
                raise conflict(self.kind, self.name, "uid mismatch: no "
                               "existing object was found")
            wanted["metadata"].pop("resourceVersion", None)
        wanted = without(wanted, ["spec" if self.part else "status"])
        return self.write(old, *patches.apply(
            self.schema, old or {}, wanted, self.owners(old),
            self.manager("Apply"), self.query.get("force") == "true"))

    def success(self, **more: Any) -> Json:
        return {"kind": "Status", "apiVersion": "v1", "metadata": {},
                "status": "Success", **more}

    def delete(self) -> tuple[int, Json]:
        options = self.read_body() if self.request.body else {}
        obj = self.store.delete(self.kind, self.get(), options)
        if self.store.find(self.kind, self.space, self.name) or (
                self.kind.name in ("Pod", "PersistentVolumeClaim", "Service")):
            return 200, obj
        return 200, self.success(details={
            "name": self.name, "uid": obj["metadata"]["uid"]})

    def evict(self) -> tuple[int, Json]:
        body = self.read_body()
        if dig(body, "metadata.name") != self.name:
            raise Refusal(400, "name in URL does not match name in Eviction "
                          "object")
        budgets.evict(self.store, self.get(), body.get("deleteOptions", {}))
        return 201, self.success(code=201)
