/*
 * manifests.c - the Kubernetes objects that a RaftCluster needs.
 */
#include "raftd/operator/manifests.h"

#include <stdlib.h>
#include <string.h>

#define CLAIM_SCHEME "claim://"
/* On the StatefulSet: the last image that ran without a held feature level. */
#define NOTE_IMAGE "raftkit.io/confirmed-image"

/* ---- templates ----------------------------------------------------------- */

/* Replace each @KEY@.  The values are not searched for further keys. */
static void
fill_string(json_t *string, const json_t *values)
{
	const char *p = json_string_value(string);
	json_t *out = json_string("");

	while (*p != '\0') {
		const size_t len = strcspn(p + 1, "@");
		const json_t *value =
		    *p == '@' ? json_object_getn(values, p + 1, len) : NULL;
		json_t *longer =
		    value != NULL
			? json_sprintf("%s%s", json_string_value(out),
			      json_string_value(value))
			: json_sprintf("%s%.*s", json_string_value(out),
			      (int)len + 1, p);

		p += len + 1 + (value != NULL && p[len + 1] == '@');
		json_decref(out);
		out = longer;
	}
	(void)json_string_set(string, json_string_value(out));
	json_decref(out);
}

static void
fill(json_t *doc, const json_t *values)
{
	const char *key;
	json_t *value;

	if (json_is_string(doc))
		fill_string(doc, values);
	json_object_foreach(doc, key, value)
	{
		fill(value, values);
	}
	for (size_t i = 0; i < json_array_size(doc); i++)
		fill(json_array_get(doc, i), values);
}

/* Merge a template into a document.  `word` is the value of @word@. */
static void
add_template(
    const struct cluster *c, json_t *doc, const char *key, const char *word)
{
	json_t *part = json_deep_copy(json_object_get(c->templates, key));
	json_t *values = json_pack("{s:s, s:s, s:s, s:s}", "name", c->name,
	    "namespace", c->space, "image", doc_text(c->resource, "spec.image"),
	    "word", word);

	fill(part, values);
	doc_merge(doc, part);
	json_decref(part);
	json_decref(values);
}

json_t *
manifest_object(const struct cluster *c, const char *key)
{
	json_t *object = json_object();

	add_template(c, object, "labels", "");
	add_template(c, object, key, "");
	doc_set(object, "metadata.ownerReferences", cluster_owners(c));
	return object;
}

/* ---- pods ---------------------------------------------------------------- */

/* Set a variable.  Kubernetes expands $(NAME) in it, unless '$' is doubled. */
static void
set_variable(json_t *container, const char *name, const char *value)
{
	char *text = calloc(2, strlen(value) + 1), *end = text;
	json_t *patch;

	if (text == NULL)
		abort();
	for (; *value != '\0'; value++)
		for (int i = 0; i <= (*value == '$'); i++)
			*end++ = *value;
	patch =
	    json_pack("{s:[{s:s, s:s}]}", "env", "name", name, "value", text);
	doc_merge(container, patch);
	json_decref(patch);
	free(text);
}

/* Pass the text of a file, because raftd ignores an unknown variable. */
static void
set_settings(json_t *container, json_t *settings)
{
	json_t *text = json_string(""), *value;
	const char *key;

	json_object_foreach(settings, key, value)
	{
		const char *head = json_string_value(text);
		json_t *longer =
		    json_is_string(value)
			? json_sprintf("%s%s = %s\n", head, key,
			      json_string_value(value))
			: json_sprintf("%s%s = %lld\n", head, key,
			      (long long)json_integer_value(value));

		json_decref(text);
		text = longer;
	}
	if (json_string_length(text) > 0)
		set_variable(container, "SETTINGS", json_string_value(text));
	json_decref(text);
}

/* Return a container that has the common settings and the template `key`. */
static json_t *
add_container(
    const struct cluster *c, json_t *pod, const char *list, const char *key)
{
	json_t *container = json_object();

	add_template(c, container, "container", "");
	add_template(c, container, key, "");
	if (doc_flag(c->resource, "spec.tls.enabled")) {
		add_template(c, pod, "clientTlsPod", "");
		add_template(c, container, "clientTlsContainer", "");
	}
	doc_set(pod, list, json_pack("[o]", container));
	return container;
}

/* Give a container access to a place in a bucket or in a claim. */
static void
add_place(const struct cluster *c, json_t *pod, json_t *container,
    const char *place, const char *secret)
{
	char claim[256];
	json_t *path;

	if (secret[0] != '\0')
		add_template(c, container, "secretContainer", secret);
	if (strncmp(place, CLAIM_SCHEME, strlen(CLAIM_SCHEME)) != 0) {
		set_variable(container, "PLACE", place);
		return;
	}
	place += strlen(CLAIM_SCHEME);
	(void)snprintf(
	    claim, sizeof(claim), "%.*s", (int)strcspn(place, "/"), place);
	add_template(c, pod, "claimPod", claim);
	add_template(c, container, "claimContainer", "");
	path = json_sprintf("/backups%s", place + strcspn(place, "/"));
	set_variable(container, "PLACE", json_string_value(path));
	json_decref(path);
}

/* Return the feature level to hold until the image is confirmed, or 0. */
static uint64_t
get_held_level(const struct cluster *c)
{
	const char *image = doc_text(c->resource, "spec.image");

	if (doc_is(c->resource, "spec.confirmedImage", image) ||
	    strcmp(doc_annotation(c->set, NOTE_IMAGE), image) == 0)
		return 0;
	return doc_number(c->resource, "status.level");
}

static void
add_server(const struct cluster *c, json_t *pod)
{
	json_t *container = add_container(c, pod, "spec.containers", "server");
	const char *mode = doc_text(c->resource, "spec.safetyMode");
	const uint64_t level = get_held_level(c);
	char text[24];

	set_settings(container, doc_get(c->resource, "spec.settings"));
	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)level);
	if (level != 0 && !doc_get(c->resource, "spec.settings.level-max"))
		set_variable(container, "RAFT_LEVEL_MAX", text);
	if (strcmp(mode, "safe") != 0)
		set_variable(container, "UNSAFE", mode);
	if (doc_flag(c->resource, "spec.kafka"))
		set_variable(container, "KAFKA", "yes");
	if (doc_get(c->resource, "spec.restoreFrom") != NULL)
		set_variable(container, "RESTORES", "yes");
	if (doc_flag(c->resource, "spec.tls.enabled")) {
		add_template(c, pod, "serverTlsPod", "");
		add_template(c, container, "serverTlsContainer", "");
	}
}

static json_t *
make_server_pod(const struct cluster *c)
{
	const json_t *restore = doc_get(c->resource, "spec.restoreFrom");
	json_t *pod = json_object(), *notes;

	add_template(c, pod, "pod", "");
	add_template(c, pod, "serverPod", "");
	add_server(c, pod);
	if (restore != NULL)
		add_place(c, pod,
		    add_container(c, pod, "spec.initContainers", "restore"),
		    doc_text(restore, "source"),
		    doc_text(restore, "secretName"));
	doc_merge(pod, doc_get(c->resource, "spec.podTemplate"));
	add_template(c, pod, "labels", "");
	notes = json_pack("{s:{s:{s:o}}}", "metadata", "annotations", NOTE_HASH,
	    doc_hash(pod));
	doc_merge(pod, notes);
	json_decref(notes);
	return pod;
}

/* ---- objects ------------------------------------------------------------- */

static json_t *
make_claim_spec(const struct cluster *c)
{
	const json_t *storage = doc_get(c->resource, "spec.storage");

	return json_pack("{s:[s], s:{s:{s:O}}, s:O*}", "accessModes",
	    "ReadWriteOnce", "resources", "requests", "storage",
	    doc_get(storage, "size"), "storageClassName",
	    doc_get(storage, "className"));
}

json_t *
manifest_claim(const struct cluster *c, int pod)
{
	json_t *claim = manifest_object(c, "claim");

	doc_set(
	    claim, "metadata.name", json_sprintf("data-%s-%d", c->name, pod));
	doc_set(claim, "spec", make_claim_spec(c));
	if (doc_flag(c->resource, "spec.storage.keepOnDeletion"))
		(void)json_object_del(
		    doc_get(claim, "metadata"), "ownerReferences");
	return claim;
}

json_t *
manifest_set(const struct cluster *c, unsigned replicas)
{
	json_t *set = manifest_object(c, "statefulSet");
	json_t *claims = doc_get(c->set, "spec.volumeClaimTemplates");

	doc_set(set, "spec.replicas", json_integer(replicas));
	doc_set(set, "spec.template", make_server_pod(c));
	/* Kubernetes refuses any change of this template. */
	doc_set(set, "spec.volumeClaimTemplates",
	    claims != NULL ? json_incref(claims)
			   : json_pack("[{s:{s:s}, s:o}]", "metadata", "name",
				 "data", "spec", make_claim_spec(c)));
	doc_set(set, "metadata.annotations",
	    json_pack("{s:s}", NOTE_IMAGE,
		get_held_level(c) != 0 ? doc_annotation(c->set, NOTE_IMAGE)
				       : doc_text(c->resource, "spec.image")));
	return set;
}

json_t *
manifest_cron_job(const struct cluster *c)
{
	static const char *const inherited[] = {"spec.imagePullSecrets",
	    "spec.securityContext", "spec.serviceAccountName",
	    "spec.nodeSelector", "spec.tolerations"};
	const json_t *backup = doc_get(c->resource, "spec.backup");
	const json_t *own = doc_get(c->resource, "spec.podTemplate");
	json_t *job = manifest_object(c, "cronJob"), *pod = json_object();
	json_t *patch = json_object(), *container;
	char keep[24];

	add_template(c, pod, "pod", "");
	add_template(c, pod, "backupPod", "");
	container = add_container(c, pod, "spec.containers", "backup");
	add_place(c, pod, container, doc_text(backup, "target"),
	    doc_text(backup, "secretName"));
	(void)snprintf(keep, sizeof(keep), "%llu",
	    (unsigned long long)doc_number(backup, "keep"));
	set_variable(container, "KEEP", keep);
	set_variable(container, "CONTENT",
	    doc_flag(backup, "streams") ? "--streams" : "--all");
	for (size_t i = 0; i < sizeof(inherited) / sizeof(inherited[0]); i++)
		if (doc_get(own, inherited[i]) != NULL)
			doc_set(patch, inherited[i],
			    json_incref(doc_get(own, inherited[i])));
	doc_merge(pod, patch);
	json_decref(patch);
	doc_set(
	    job, "spec.schedule", json_string(doc_text(backup, "schedule")));
	doc_set(job, "spec.suspend",
	    json_boolean(doc_number(c->resource, "spec.replicas") == 0));
	doc_set(job, "spec.jobTemplate.spec.template", pod);
	return job;
}
