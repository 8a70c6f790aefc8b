/* Copies of this program form a cluster and share 12 shards. If a copy is killed, the others take
 * over its shards.
 * Run:  export CLUSTER_SECRET=$(openssl rand -base64 32)
 *       shards_c 7001 7001 7002 7003,  shards_c 7002 7001 7002 7003, ... */
#include <cluster/c.h>
#include <stdio.h>
#include <stdlib.h>

enum { FORMED = 1, SHARD = 2 }; /* The tags of the events. */

static void stop_if(int32_t error) {
  if (error == CLUSTER_OK) return;
  fprintf(stderr, "%s\n", cluster_error_text());
  exit(1);
}

int main(int argc, char** argv) {
  char directory[32], listen[32], all[256] = "";
  int length = 0;
  if (argc < 2) return 2;
  snprintf(directory, sizeof directory, "shards.%s", argv[1]);
  snprintf(listen, sizeof listen, "127.0.0.1:%s", argv[1]);
  for (int i = 2; i < argc && length < 200; ++i) {
    length += snprintf(all + length, sizeof all - (size_t)length, "%s127.0.0.1:%s",
                       i > 2 ? "," : "", argv[i]);
  }

  cluster_queue* queue;
  cluster_runtime* runtime;
  cluster_node* node;
  cluster_work* work;
  stop_if(cluster_queue_open(NULL, &queue));
  cluster_runtime_options with = CLUSTER_RUNTIME_OPTIONS_INIT;
  with.queue = queue;
  with.managed = 1; /* The node supplies the certificates. */
  stop_if(cluster_runtime_open(&with, &runtime));

  cluster_enrollment enrollment = CLUSTER_ENROLLMENT_INIT;
  enrollment.secret = getenv("CLUSTER_SECRET");
  enrollment.peers = all;
  cluster_node_options how = CLUSTER_NODE_OPTIONS_INIT;
  how.directory = directory;
  how.listen = listen;
  how.enrollment = &enrollment;
  stop_if(cluster_node_open(runtime, &how, &node)); /* The first start waits for the others. */
  stop_if(cluster_node_wait(node, 0, FORMED));

  stop_if(cluster_node_open_work(node, NULL, &work));
  cluster_work_spec shards = CLUSTER_WORK_SPEC_INIT;
  shards.count = 12;
  stop_if(cluster_work_provide(work, "shard", &shards, SHARD));

  for (;;) {
    cluster_event events[64];
    const int count = cluster_queue_next(queue, events, sizeof events[0], 64, -1);
    for (int i = 0; i < count; ++i) {
      const cluster_event* event = &events[i];
      const cluster_piece* shard = event->items;
      if (event->error != CLUSTER_OK) {
        fprintf(stderr, "%.*s\n", (int)event->item_count, (const char*)event->items);
      } else if (event->kind == CLUSTER_EVENT_NODE) {
        puts("the cluster has formed");
      } else if (event->kind == CLUSTER_EVENT_PIECE_START) {
        printf("has shard %u\n", shard->number);
        cluster_work_answer(work, shard->id, CLUSTER_PIECE_READY, NULL);
      } else if (event->kind == CLUSTER_EVENT_PIECE_STOP) {
        printf("gave up shard %u\n", shard->number);
        cluster_work_answer(work, shard->id, CLUSTER_PIECE_STOPPED, NULL);
      }
    }
    fflush(stdout);
  }
}
