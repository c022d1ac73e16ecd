/*
 * manifests.c - the Kubernetes objects that a RaftCluster needs.
 */
#include "raftd/operator/manifests.h"

#include <stdlib.h>
#include <string.h>

#define CLAIM_SCHEME "claim://"
/* On the StatefulSet and claims: the last image that ran with no held level. */
#define NOTE_IMAGE "raftkit.io/confirmed-image"
/* On claims: the feature level of the cluster. */
#define NOTE_LEVEL "raftkit.io/level"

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

/* Add a hash of an object to its annotations. */
static void
add_hash(json_t *object)
{
	json_t *notes = json_pack("{s:{s:{s:o}}}", "metadata", "annotations",
	    NOTE_HASH, doc_hash(object));

	doc_merge(object, notes);
	json_decref(notes);
}

/* Add the labels and annotations of a part of the spec.  Ours have priority. */
static void
add_metadata(json_t *object, const json_t *part)
{
	static const char *const maps[] = {"labels", "annotations"};
	json_t *metadata = doc_get(object, "metadata");

	for (int i = 0; i < 2; i++) {
		if (doc_get(metadata, maps[i]) == NULL)
			doc_set(metadata, maps[i], json_object());
		(void)json_object_update_missing(
		    doc_get(metadata, maps[i]), doc_get(part, maps[i]));
	}
}

json_t *
manifest_service(const struct cluster *c, const char *key)
{
	json_t *service = manifest_object(c, key);

	add_metadata(service, doc_get(doc_get(c->resource, "spec"), key));
	return service;
}

/* Replace each {$patch: delete} with a null.  `kubectl apply` drops nulls. */
static void
expand_deletions(json_t *doc)
{
	const char *key;
	json_t *value;

	json_object_foreach(doc, key, value)
	{
		if (json_object_size(value) == 1 &&
		    doc_is(value, "$patch", "delete"))
			(void)json_object_set_new(doc, key, json_null());
		else
			expand_deletions(value);
	}
	for (size_t i = 0; i < json_array_size(doc); i++)
		expand_deletions(json_array_get(doc, i));
}

/* Merge a pod template of the resource, or a part of one, into a pod. */
static void
add_patch(json_t *pod, const json_t *template)
{
	json_t *patch = json_deep_copy(template);

	expand_deletions(patch);
	doc_merge(pod, patch);
	json_decref(patch);
}

/* ---- the feature level --------------------------------------------------- */

static uint64_t
get_noted_level(const json_t *claim)
{
	return strtoull(doc_annotation(claim, NOTE_LEVEL), NULL, 10);
}

/* Return the claim with the highest level, or NULL. */
static const json_t *
find_newest_claim(const struct cluster *c)
{
	const json_t *newest = NULL;

	for (int i = 0; i < PODS_MAX; i++)
		if (!(c->view.deleted_claims & pod_bit(i)) &&
		    get_noted_level(c->claim[i]) > get_noted_level(newest))
			newest = c->claim[i];
	return newest;
}

static uint64_t
get_level(const struct cluster *c)
{
	const uint64_t noted = get_noted_level(find_newest_claim(c)),
		       level = doc_number(c->resource, "status.level");

	return level > noted ? level : noted;
}

/* Return the last image that may run without a held level. */
static const char *
get_confirmed_image(const struct cluster *c)
{
	const char *image = doc_text(c->resource, "spec.image");

	if (get_level(c) == 0 ||
	    doc_is(c->resource, "spec.confirmedImage", image))
		return image;
	return doc_annotation(
	    c->set != NULL ? c->set : find_newest_claim(c), NOTE_IMAGE);
}

/* Return the feature level to hold until the image is confirmed, or 0. */
static uint64_t
get_held_level(const struct cluster *c)
{
	return doc_is(c->resource, "spec.image", get_confirmed_image(c))
		   ? 0
		   : get_level(c);
}

void
manifest_note_level(const struct cluster *c, json_t *notes)
{
	if (get_level(c) == 0)
		return;
	(void)json_object_set_new(notes, NOTE_LEVEL,
	    json_sprintf("%llu", (unsigned long long)get_level(c)));
	(void)json_object_set_new(
	    notes, NOTE_IMAGE, json_string(get_confirmed_image(c)));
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

/* Pass the external addresses of all pods, with one line for each pod. */
static void
set_external_addresses(json_t *container, const json_t *addresses)
{
	json_t *text = json_string("");

	for (size_t i = 0; i < json_array_size(addresses); i++) {
		json_t *longer = json_sprintf("%s%s\n", json_string_value(text),
		    json_string_value(json_array_get(addresses, i)));

		json_decref(text);
		text = longer;
	}
	if (json_string_length(text) > 0)
		set_variable(
		    container, "KAFKA_EXTERNAL", json_string_value(text));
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
	set_external_addresses(
	    container, doc_get(c->resource, "spec.kafkaExternalAddresses"));
	if (doc_get(c->resource, "spec.restoreFrom") != NULL)
		set_variable(container, "RESTORES", "yes");
	if (doc_flag(c->resource, "spec.tls.enabled")) {
		add_template(c, pod, "serverTlsPod", "");
		add_template(c, container, "serverTlsContainer", "");
	}
}

static json_t *
get_server_resources(const json_t *pod)
{
	return doc_get(
	    doc_find(doc_get(pod, "spec.containers"), "name", "raftd"),
	    "resources");
}

/*
 * Return the template of the servers.  Without `has_new_defaults`, it is the
 * one that the first release of the operator makes, and must never change.
 */
static json_t *
make_server_pod(const struct cluster *c, bool has_new_defaults)
{
	const json_t *restore = doc_get(c->resource, "spec.restoreFrom");
	json_t *pod = json_object(), *init;

	add_template(c, pod, "pod", "");
	add_template(c, pod, "serverPod", "");
	if (has_new_defaults)
		add_template(c, pod, "spreadPod", "");
	add_server(c, pod);
	if (restore != NULL) {
		init = add_container(c, pod, "spec.initContainers", "restore");
		add_place(c, pod, init, doc_text(restore, "source"),
		    doc_text(restore, "secretName"));
		if (doc_flag(restore, "partial"))
			set_variable(init, "PARTIAL", "yes");
	}
	add_patch(pod, doc_get(c->resource, "spec.podTemplate"));
	/* A quota counts only the larger of the two containers. */
	init = doc_find(doc_get(pod, "spec.initContainers"), "name", "restore");
	if (has_new_defaults && restore != NULL && !doc_get(init, "resources"))
		(void)json_object_set_new(init, "resources",
		    json_deep_copy(get_server_resources(pod)));
	add_template(c, pod, "labels", "");
	add_hash(pod);
	return pod;
}

static bool
has_same_hash(const json_t *a, const json_t *b)
{
	return strcmp(doc_annotation(a, NOTE_HASH),
		   doc_annotation(b, NOTE_HASH)) == 0;
}

/*
 * Omit the new defaults while the pods match the resource without them.
 * Neither a new operator nor the undoing of a change then restarts a pod.
 */
static json_t *
choose_server_pod(const struct cluster *c)
{
	const json_t *current = doc_get(c->set, "spec.template");
	json_t *old = make_server_pod(c, false),
	       *new = make_server_pod(c, true);
	bool keeps_old = has_same_hash(current, old);

	for (int i = 0; i < PODS_MAX && !has_same_hash(current, new); i++)
		keeps_old |= has_same_hash(c->pod[i], old);
	json_decref(keeps_old ? new : old);
	return keeps_old ? old : new;
}

/*
 * Return true if backups have succeeded without requests and limits.  Ours can
 * then exceed a quota, or miss the minimum of a LimitRange.
 */
static bool
works_without_resources(const json_t *cron_job)
{
	const json_t *container = doc_find(
	    doc_get(cron_job, "spec.jobTemplate.spec.template.spec.containers"),
	    "name", "backup");

	return doc_get(cron_job, "status.lastSuccessfulTime") != NULL &&
	       json_object_size(doc_get(container, "resources")) == 0;
}

static json_t *
make_backup_pod(const struct cluster *c)
{
	static const char *const inherited[] = {"spec.imagePullSecrets",
	    "spec.securityContext", "spec.serviceAccountName",
	    "spec.nodeSelector", "spec.tolerations"};
	static const char *const limits[] = {"limits.cpu", "limits.memory"};
	const json_t *backup = doc_get(c->resource, "spec.backup");
	const json_t *own = doc_get(c->resource, "spec.podTemplate");
	json_t *pod = json_object(), *patch = json_object(), *container;
	json_t *server = make_server_pod(c, true);
	char keep[24];

	add_template(c, pod, "pod", "");
	add_template(c, pod, "backupPod", "");
	container = add_container(c, pod, "spec.containers", "backup");
	add_place(c, pod, container, doc_text(backup, "target"),
	    doc_text(backup, "secretName"));
	(void)snprintf(keep, sizeof(keep), "%llu",
	    (unsigned long long)doc_number(backup, "keep"));
	set_variable(container, "KEEP", keep);
	/* The script of 1.16 passes this word to its raftsnap as an option. */
	set_variable(container, "CONTENT",
	    doc_flag(backup, "streams") ? "--streams" : "--all");
	/* A quota requires the same kinds of limits from all containers. */
	for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
		json_t *limit =
		    doc_get(get_server_resources(server), limits[i]);

		if (limit != NULL)
			doc_set(doc_get(container, "resources"), limits[i],
			    json_incref(limit));
	}
	if (works_without_resources(c->cron_job))
		(void)json_object_del(container, "resources");
	for (size_t i = 0; i < sizeof(inherited) / sizeof(inherited[0]); i++)
		if (doc_get(own, inherited[i]) != NULL)
			doc_set(patch, inherited[i],
			    json_incref(doc_get(own, inherited[i])));
	add_patch(pod, patch);
	add_patch(pod, doc_get(backup, "podTemplate"));
	add_template(c, pod, "backupLabels", "");
	/* With this label, the Services and the budget would select the pod. */
	(void)json_object_del(doc_get(pod, "metadata.labels"), LABEL_CLUSTER);
	json_decref(patch);
	json_decref(server);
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

/* Record the keys of a map in an annotation, unless the map is empty. */
static void
note_keys(json_t *notes, const char *name, json_t *map)
{
	const char *key;
	json_t *value;

	json_object_foreach(map, key, value)
	{
		const char *head =
		    json_string_value(json_object_get(notes, name));

		(void)json_object_set_new(notes, name,
		    head != NULL ? json_sprintf("%s,%s", head, key)
				 : json_string(key));
	}
}

json_t *
manifest_claim_metadata(const struct cluster *c)
{
	const json_t *storage = doc_get(c->resource, "spec.storage");
	json_t *claim = json_object(), *notes = json_object();

	add_template(c, claim, "labels", "");
	note_keys(notes, NOTE_LABELS, doc_get(storage, "labels"));
	note_keys(notes, NOTE_ANNOTATIONS, doc_get(storage, "annotations"));
	doc_set(claim, "metadata.annotations", notes);
	add_metadata(claim, storage);
	return claim;
}

json_t *
manifest_claim(const struct cluster *c, int pod)
{
	json_t *claim = manifest_claim_metadata(c);

	add_template(c, claim, "claim", "");
	doc_set(
	    claim, "metadata.name", json_sprintf("data-%s-%d", c->name, pod));
	doc_set(claim, "spec", make_claim_spec(c));
	return claim;
}

json_t *
manifest_claim_template(const struct cluster *c)
{
	json_t *claim = manifest_claim_metadata(c);

	doc_set(claim, "metadata.name", json_string("data"));
	doc_set(claim, "spec", make_claim_spec(c));
	add_hash(claim);
	return claim;
}

json_t *
manifest_set(const struct cluster *c, unsigned replicas)
{
	json_t *set = manifest_object(c, "statefulSet");
	json_t *claims = doc_get(c->set, "spec.volumeClaimTemplates");

	doc_set(set, "spec.replicas", json_integer(replicas));
	doc_set(set, "spec.template", choose_server_pod(c));
	/* Kubernetes refuses any change of this template. */
	doc_set(set, "spec.volumeClaimTemplates",
	    claims != NULL ? json_incref(claims)
			   : json_pack("[o]", manifest_claim_template(c)));
	doc_set(set, "metadata.annotations",
	    json_pack("{s:s}", NOTE_IMAGE, get_confirmed_image(c)));
	return set;
}

json_t *
manifest_cron_job(const struct cluster *c)
{
	json_t *cron_job = manifest_object(c, "cronJob");
	json_t *job = doc_get(cron_job, "spec.jobTemplate");

	doc_set(cron_job, "spec.schedule",
	    json_string(doc_text(c->resource, "spec.backup.schedule")));
	doc_set(cron_job, "spec.suspend",
	    json_boolean(doc_number(c->resource, "spec.replicas") == 0));
	doc_set(job, "spec.template", make_backup_pod(c));
	add_template(c, job, "backupLabels", "");
	add_hash(job);
	return cron_job;
}
