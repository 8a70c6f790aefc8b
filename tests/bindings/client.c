/* Manages a cluster of one node through the C interface. */
#define _XOPEN_SOURCE 700
#include <cluster/c.h>
#include <ftw.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static cluster_queue* queue;
static cluster_event event;
static char submitted[128]; /* The arguments of "wait_job". */

#define REQUIRE(what) require((what), #what, __LINE__)
static void require(int holds, const char* what, int line) {
  if (holds) return;
  printf("line %d: %s\nlast error: %s\nlast event: %d %s\n", line, what, cluster_error_text(),
         event.error, event.items == NULL ? "" : (const char*)event.items);
  exit(1);
}

/* Takes the next event, which must have this tag, and returns its error. */
static int32_t next(uint64_t tag) {
  event.items = NULL;
  REQUIRE(cluster_queue_next(queue, &event, sizeof event, 1, 60000) == 1);
  REQUIRE(event.tag == tag && event.kind == CLUSTER_EVENT_JSON);
  return event.error;
}

static int has(const char* text) { return strstr(event.items, text) != NULL; }

static int32_t call(cluster_client* client, const char* method, const char* arguments) {
  REQUIRE(cluster_client_call(client, method, arguments, NULL, 1) == CLUSTER_OK);
  return next(1);
}

static void submit_a_job_file(cluster_client* client) {
  const char* file = "name = 'hello'\nshell = 'echo hello'";
  char *spec = NULL, *toml = NULL;
  char arguments[16384];
  REQUIRE(cluster_job_parse((cluster_slice){"shel = 1", 8}, "{\"file_name\": \"a.toml\"}", &spec) ==
          CLUSTER_E_INVALID_ARGUMENT);
  REQUIRE(strstr(cluster_error_text(), "a.toml:1:") != NULL);
  REQUIRE(cluster_job_parse((cluster_slice){file, strlen(file)}, NULL, &spec) == CLUSTER_OK);
  REQUIRE(cluster_job_to_toml(spec, &toml) == CLUSTER_OK && strstr(toml, "echo hello") != NULL);
  snprintf(arguments, sizeof arguments, "{\"spec\": %s}", spec);
  cluster_text_free(spec);
  cluster_text_free(toml);
  REQUIRE(call(client, "submit", arguments) == CLUSTER_OK && has("{\"id\":\"hello-"));
  snprintf(submitted, sizeof submitted, "{\"job\": %s}", (const char*)event.items);
  REQUIRE(call(client, "jobs", NULL) == CLUSTER_OK && has("\"state\":\"active\""));
  REQUIRE(call(client, "job", "{\"name\": \"other\"}") == CLUSTER_E_NOT_FOUND);
  REQUIRE(call(client, NULL, NULL) == CLUSTER_E_UNSUPPORTED);
}

/* The job never ends by itself, because the cluster has no agent. */
static void end_waits_and_close(cluster_client* client) {
  cluster_method_options soon = CLUSTER_METHOD_OPTIONS_INIT;
  soon.timeout_ms = 50;
  REQUIRE(cluster_client_call(client, "wait_job", submitted, NULL, 2) == CLUSTER_OK);
  REQUIRE(cluster_client_call(client, "wait_job", submitted, NULL, 3) == CLUSTER_OK);
  REQUIRE(cluster_client_call(client, "wait_job", submitted, &soon, 4) == CLUSTER_OK);
  REQUIRE(next(4) == CLUSTER_E_TIMED_OUT);
  cluster_client_cancel(client, 3);
  REQUIRE(next(3) == CLUSTER_E_CANCELLED);
  cluster_client_close(client);
  REQUIRE(next(2) == CLUSTER_E_CLOSED);
}

static void read_a_stream_beyond_close(cluster_client* client) {
  const char* job = "{\"name\": \"hello\"}";
  cluster_stream* stream = NULL;
  int has_stopped = 0;
  REQUIRE(cluster_client_stream(client, "job", job, NULL, &stream) == CLUSTER_E_INVALID_ARGUMENT);
  REQUIRE(cluster_client_stream(client, "watch_job", job, NULL, &stream) == CLUSTER_OK);
  REQUIRE(call(client, "stop_job", job) == CLUSTER_OK);
  cluster_client_close(client);
  do {
    REQUIRE(cluster_stream_next(stream, 5) == CLUSTER_OK && next(5) == CLUSTER_OK);
    has_stopped |= has("\"state\":\"stopped\"");
  } while (!(event.flags & CLUSTER_FLAG_ENDED));
  REQUIRE(has_stopped);
  cluster_stream_close(stream);
}

static int free_port(void) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof address;
  const int probe = socket(AF_INET, SOCK_STREAM, 0);
  REQUIRE(bind(probe, (struct sockaddr*)&address, size) == 0);
  REQUIRE(getsockname(probe, (struct sockaddr*)&address, &size) == 0);
  close(probe);
  return ntohs(address.sin_port);
}

static int remove_entry(const char* path, const struct stat* status, int type, struct FTW* place) {
  (void)status, (void)type, (void)place;
  return remove(path);
}

int main(void) {
  char directory[] = "/tmp/cluster-c-client-XXXXXX";
  char address[32];
  cluster_runtime_options runtime_options = CLUSTER_RUNTIME_OPTIONS_INIT;
  cluster_node_options node_options = CLUSTER_NODE_OPTIONS_INIT;
  cluster_client_options client_options = CLUSTER_CLIENT_OPTIONS_INIT;
  cluster_runtime* runtime = NULL;
  cluster_node* node = NULL;
  cluster_client* client = NULL;

  snprintf(address, sizeof address, "127.0.0.1:%d", free_port());
  REQUIRE(cluster_queue_open(NULL, &queue) == CLUSTER_OK);
  runtime_options.queue = queue;
  runtime_options.insecure = 1;
  REQUIRE(cluster_runtime_open(&runtime_options, &runtime) == CLUSTER_OK);
  node_options.directory = mkdtemp(directory);
  node_options.listen = address;
  node_options.founders = 1;
  REQUIRE(cluster_node_open(runtime, &node_options, &node) == CLUSTER_OK);

  REQUIRE(cluster_node_client(node, &client) == CLUSTER_OK);
  submit_a_job_file(client);
  end_waits_and_close(client);

  REQUIRE(cluster_client_connect(runtime, NULL, &client) == CLUSTER_E_INVALID_ARGUMENT);
  client_options.masters = address;
  REQUIRE(cluster_client_connect(runtime, &client_options, &client) == CLUSTER_OK);
  read_a_stream_beyond_close(client);

  REQUIRE(cluster_node_client(node, &client) == CLUSTER_OK);
  cluster_node_close(node);
  REQUIRE(call(client, "jobs", NULL) == CLUSTER_E_CLOSED);
  cluster_client_close(client);
  cluster_runtime_close(runtime);
  REQUIRE(cluster_queue_next(queue, &event, sizeof event, 1, 0) == 0); /* No call ended twice. */
  cluster_queue_close(queue);
  return nftw(directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}
