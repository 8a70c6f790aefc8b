/* The C interface of libcluster, for C and for all languages that can call C.
 *
 *   cluster_queue* queue;
 *   cluster_queue_open(NULL, &queue);
 *   cluster_runtime_options how = CLUSTER_RUNTIME_OPTIONS_INIT;
 *   how.queue = queue;
 *   how.secret = getenv("CLUSTER_SECRET");
 *   cluster_runtime* runtime;
 *   if (cluster_runtime_open(&how, &runtime) != 0) puts(cluster_error_text());
 *   ...
 *   cluster_log_append(log, (cluster_slice){"hello", 5}, NULL, 7);
 *   cluster_event events[64];
 *   int n = cluster_queue_next(queue, events, sizeof events[0], 64, 1000);   // One has tag 7.
 *
 * The library calls no code of yours but a cluster_state and a cluster_function. A call that takes
 * time gets a `tag` of your choice, returns at once, and completes with exactly one event, which
 * has that tag, in the queue of its runtime. Entries to apply, watched changes and losses of leases
 * arrive there too, in order. The queue has a descriptor for polling; take its events in batches.
 *
 * Return values: 0 or one of CLUSTER_E_*. After an error `cluster_error_text` returns a description
 * for people, and no event follows. Enumerations are int32_t; treat unknown values as failures.
 *
 * Structs that you fill begin with `size`, their sizeof. Initialize them with their _INIT macro,
 * which also sets the defaults. New fields are added only at the end. Arrays that you receive come
 * with the size of their items (`item_size`): use it as the distance between two items. Functions
 * are only ever added.
 *
 * Memory: arguments are copied before the call returns. The data of an event is valid until the
 * next cluster_queue_next on that queue.
 *
 * Handles: an open function returns a handle. Its close function ends it and waits for work in
 * progress; open calls complete with CLUSTER_E_CLOSED. Close all parts before their runtime, and
 * the runtime before its queue.
 *
 * Threads: every function may be called from any thread. But only one thread at a time may take
 * events from a queue, and a handle must not be used during or after its close.
 *
 * fork: a child process has none of the threads. Calls in it return CLUSTER_E_UNSUPPORTED, and
 * closing does nothing.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#if defined(__GNUC__)
#define CLUSTER_API __attribute__((visibility("default")))
#else
#define CLUSTER_API
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* Grows by one with each addition. A binding compares it with the version that it was made for. */
#define CLUSTER_ABI_VERSION 10
CLUSTER_API uint32_t cluster_abi_version(void);

/* ---- Errors: the codes of cluster::Errc; never renumbered ---- */

enum {
  CLUSTER_OK = 0,
  CLUSTER_E_INVALID_ARGUMENT = 1,
  CLUSTER_E_NOT_FOUND = 2,
  CLUSTER_E_ALREADY_EXISTS = 3,
  CLUSTER_E_FENCED = 4,
  CLUSTER_E_NO_LEADER = 5,
  CLUSTER_E_TIMED_OUT = 6,
  CLUSTER_E_CLOSED = 7,
  CLUSTER_E_OVERLOADED = 8,
  CLUSTER_E_TOO_LARGE = 9,
  CLUSTER_E_TRUNCATED = 10,
  CLUSTER_E_CORRUPT = 11,
  CLUSTER_E_STORAGE = 12,
  CLUSTER_E_UNREACHABLE = 13,
  CLUSTER_E_PROTOCOL = 14,
  CLUSTER_E_WRONG_CLUSTER = 15,
  CLUSTER_E_UNSUPPORTED = 16,
  CLUSTER_E_PERMISSION = 17,
  CLUSTER_E_ADDRESS_IN_USE = 18,
  CLUSTER_E_WOULD_DEADLOCK = 19,
  CLUSTER_E_INSUFFICIENT = 20,
  CLUSTER_E_FAILED = 21,
  CLUSTER_E_CANCELLED = 22,
  CLUSTER_E_DISK_FULL = 23,
  CLUSTER_E_READ_ONLY = 24,
  CLUSTER_E_CONFLICT = 25,
  CLUSTER_E_RESULT_LOST = 26
};

/* Returns a name such as "timed out" for CLUSTER_E_TIMED_OUT, or "unknown error". */
CLUSTER_API const char* cluster_error_name(int32_t error);
/* Describes the error of this thread's last failed call: what was wrong, and what would be right.
 */
CLUSTER_API const char* cluster_error_text(void);
/* Returns the typed reason of that error, as cluster_event_reason does, or NULL. */
CLUSTER_API const char* cluster_error_reason(void);

/* ---- Bytes ---- */

typedef struct cluster_slice {
  const void* data;
  size_t size;
} cluster_slice;

/* A named value: an environment variable, a label or an attribute. */
typedef struct cluster_pair {
  const char* name;
  const char* value;
} cluster_pair;

/* ---- The queue ---- */

typedef struct cluster_queue cluster_queue;
typedef struct cluster_runtime cluster_runtime;
typedef struct cluster_log cluster_log;
typedef struct cluster_writer cluster_writer;
typedef struct cluster_registry cluster_registry;
typedef struct cluster_watch cluster_watch;
typedef struct cluster_lock cluster_lock;
typedef struct cluster_node cluster_node;
typedef struct cluster_work cluster_work;
typedef struct cluster_scheduler cluster_scheduler;
typedef struct cluster_executor cluster_executor;

/* The kinds of events, and the meaning of their fields. For an error all fields are 0, and `items`
 * is the error's text with `item_count` bytes. */
enum {
  CLUSTER_EVENT_DONE = 1,       /* a: the position, revision or number that the call yields */
  CLUSTER_EVENT_POSITIONS = 2,  /* items: uint64_t, in the order of the entries */
  CLUSTER_EVENT_ENTRIES = 3,    /* items: cluster_entry; from a read or a follower */
  CLUSTER_EVENT_RANGE = 4,      /* a, b: the range's first position and its end */
  CLUSTER_EVENT_MEMBERS = 5,    /* items: cluster_member; handle: as many cluster_member_details */
  CLUSTER_EVENT_TOKEN = 6,      /* items: text with item_count bytes */
  CLUSTER_EVENT_WRITER = 7,     /* handle: cluster_writer; a: its term */
  CLUSTER_EVENT_LEADERSHIP = 8, /* a: the term, b: the leader or 0, flags: CLUSTER_FLAG_SELF */
  CLUSTER_EVENT_HEALTH = 9,     /* flags: CLUSTER_FLAG_LIVE, _READY; items: the reason's text */
  CLUSTER_EVENT_RESULTS = 10,   /* items: cluster_result, in the order of the commands */
  CLUSTER_EVENT_LOG_LINE = 11,  /* items: one cluster_log_line; a: lines dropped before it */

  CLUSTER_EVENT_APPLY = 16,    /* items: cluster_entry */
  CLUSTER_EVENT_SNAPSHOT = 17, /* a: the number for the response; see cluster_snapshot_write */
  CLUSTER_EVENT_RESTORE =
      18, /* items: the snapshot's next bytes; flags: CLUSTER_FLAG_FIRST, _LAST */

  CLUSTER_EVENT_KEYS = 32, /* items: cluster_key_value; a: the revision, b: keys in the range;
                              flags: CLUSTER_FLAG_MORE */
  CLUSTER_EVENT_TRANSACTION = 33, /* items: cluster_operation_result; a: the revision; flags:
                                     CLUSTER_FLAG_SUCCEEDED */
  CLUSTER_EVENT_CHANGES = 34,     /* items: cluster_change; a: all changes up to this revision are
                                     delivered; flags: CLUSTER_FLAG_PROGRESS */
  CLUSTER_EVENT_WATCH_END = 35,  /* error and its text; b: the revision from which to watch again */
  CLUSTER_EVENT_LEASE = 36,      /* a: the lease, b: its time to live in milliseconds */
  CLUSTER_EVENT_LEASE_LOST = 37, /* a: the lease; flags: CLUSTER_FLAG_ENDED */
  CLUSTER_EVENT_LOCK = 38,       /* handle: cluster_lock; a: the fencing token, b: its lease */

  CLUSTER_EVENT_NODE = 48,        /* items: one cluster_node_status */
  CLUSTER_EVENT_NODE_FAILED = 49, /* error and its text: the node cannot continue */
  CLUSTER_EVENT_STOP_ASKED = 50,  /* flags: CLUSTER_FLAG_KILL */

  CLUSTER_EVENT_PIECE_START = 64,  /* items: one cluster_piece. Respond with _READY or _FAILED */
  CLUSTER_EVENT_PIECE_STOP = 65,   /* items: one cluster_piece. Respond with _STOPPED */
  CLUSTER_EVENT_PIECE_HEALTH = 66, /* items: one cluster_piece. Respond with _HEALTHY or _FAILED */
  CLUSTER_EVENT_OWNERS = 67,       /* items: cluster_piece_owner; a: the number of pieces */
  CLUSTER_EVENT_COPIES = 68,       /* items: cluster_work_copy, the oldest first */
  CLUSTER_EVENT_CALL = 69,         /* items: one cluster_incoming_call; a: its id */
  CLUSTER_EVENT_CALL_CANCELLED = 70, /* a: the incoming call for whose response nobody waits */

  CLUSTER_EVENT_PROGRESS = 72,       /* a: the future, b: its progress in millionths */
  CLUSTER_EVENT_PROCESS_WANTED = 73, /* Start one for cluster_functions_add_process */
  CLUSTER_EVENT_PROCESS_ASKS = 74,   /* items: bytes; a: the question, b: the process */
  CLUSTER_EVENT_PROCESS_ENDS = 75,   /* a: the question, b: the process */

  CLUSTER_EVENT_SUBSCRIBED = 80, /* items: the framework's id, text; flags: CLUSTER_FLAG_RESUMED */
  CLUSTER_EVENT_DISCONNECTED = 81, /* error and its text: all offers are void */
  CLUSTER_EVENT_OFFERS = 82,       /* items: cluster_offer */
  CLUSTER_EVENT_RESCINDED = 83,    /* a: the offer */
  CLUSTER_EVENT_TASK = 84,         /* items: one cluster_task_update */
  CLUSTER_EVENT_REFUSED = 85,      /* error and its text; flags: CLUSTER_FLAG_FATAL */
  CLUSTER_EVENT_MESSAGE = 86,      /* items: one cluster_message */

  CLUSTER_EVENT_COPY_START = 96, /* a: the simulated node on which a copy of the program starts */
  CLUSTER_EVENT_COPY_END = 97,   /* a: the node whose copy has crashed */

  CLUSTER_EVENT_TASK_LAUNCH =
      112, /* items: one cluster_task, which the executor runs from now on */
  CLUSTER_EVENT_TASK_KILL =
      113,                      /* items: the task's id, text; a: its time to end in milliseconds */
  CLUSTER_EVENT_SHUTDOWN = 114, /* a: the executor is killed after this time in milliseconds */

  CLUSTER_EVENT_DIAL = 120, /* items: one cluster_dial; a: the number for the response */

  CLUSTER_EVENT_STATE = 128, /* items: one cluster_state_changes; a: the log's position; flags:
                               CLUSTER_FLAG_FIRST, _MORE */
  CLUSTER_EVENT_JSON =
      129 /* items: text with item_count bytes and a 0; flags: CLUSTER_FLAG_ENDED */
};

enum {
  CLUSTER_FLAG_SELF = 1,
  CLUSTER_FLAG_LIVE = 2,
  CLUSTER_FLAG_READY = 4,
  CLUSTER_FLAG_FIRST = 8,
  CLUSTER_FLAG_LAST = 16,
  CLUSTER_FLAG_MORE = 32,
  CLUSTER_FLAG_SUCCEEDED = 64,
  CLUSTER_FLAG_PROGRESS = 128,
  CLUSTER_FLAG_ENDED = 256,
  CLUSTER_FLAG_KILL = 512,
  CLUSTER_FLAG_RESUMED = 1024,
  CLUSTER_FLAG_FATAL = 2048
};

/* Says whether a failed call may have taken effect. */
enum { CLUSTER_NOT_APPLIED = 0, CLUSTER_MAYBE = 1 };

typedef struct cluster_event {
  uint64_t tag;
  int32_t kind;    /* CLUSTER_EVENT_* */
  int32_t error;   /* 0 or CLUSTER_E_* */
  int32_t outcome; /* for errors: CLUSTER_MAYBE or CLUSTER_NOT_APPLIED */
  uint32_t flags;
  uint64_t a;
  uint64_t b;
  void* handle;
  const void* items;
  size_t item_count;
  size_t item_size;
} cluster_event;

/* Returns the typed reason of an event's error as JSON: {"name": "...", "values": {...}}, or NULL
 * if it has none. The text is valid as long as the event's items are. */
CLUSTER_API const char* cluster_event_reason(const cluster_event*);

typedef struct cluster_queue_options {
  size_t size;
  /* Limits the bytes of applied, followed and watched data in the queue. When it is full, the
   * sources of such data wait, but the host's calls do not. */
  size_t bytes_max;
} cluster_queue_options;
#define CLUSTER_QUEUE_OPTIONS_INIT \
  { sizeof(cluster_queue_options), (size_t)64 << 20 }

/* NULL options select the defaults. */
CLUSTER_API int32_t cluster_queue_open(const cluster_queue_options*, cluster_queue** out);
CLUSTER_API void cluster_queue_close(cluster_queue*);
/* Returns a descriptor that is readable while events wait. Only poll it; do not read or close it.
 */
CLUSTER_API int cluster_queue_descriptor(cluster_queue*);
/* Adds a CLUSTER_EVENT_DONE with this tag, which wakes a thread that waits for events. */
CLUSTER_API void cluster_queue_post(cluster_queue*, uint64_t tag);
/* Takes up to `capacity` events, each of `event_size` = sizeof(cluster_event) bytes. Waits up to
 * `timeout_ms` for the first one; -1 waits forever, 0 does not wait. Returns the number of events,
 * 0 after a timeout, or -1 with cluster_error_text. */
CLUSTER_API int cluster_queue_next(cluster_queue*, cluster_event* events, size_t event_size,
                                   size_t capacity, int64_t timeout_ms);

/* ---- The runtime: threads, network, certificates ---- */

enum {
  CLUSTER_LEVEL_DEBUG = 1,
  CLUSTER_LEVEL_INFO = 2,
  CLUSTER_LEVEL_WARNING = 3,
  CLUSTER_LEVEL_ERROR = 4
};

/* A diagnostic message; see cluster/logger.hpp. */
typedef struct cluster_log_line {
  int32_t level; /* CLUSTER_LEVEL_* */
  int32_t reserved;
  const char* part;  /* "replog", "master" ... */
  const char* event; /* A few words, always the same for one event. */
  const char* text;  /* "event name=value name=value" */
  const cluster_pair* fields;
  size_t field_count;
} cluster_log_line;

typedef struct cluster_runtime_options {
  size_t size;
  cluster_queue* queue;    /* Receives the runtime's events. */
  const char* certificate; /* PEM files; read again when they change. */
  const char* key;
  const char* authorities;
  int32_t insecure; /* 1: plain text; then give no files. */
  /* For a cluster with its own CA, instead of files and `insecure`: */
  const char* credentials; /* Takes the certificates in this directory of cluster_login. */
  int32_t managed; /* 1: takes those of the one node that is opened with a cluster_enrollment. */
  int32_t reserved;
  /* Lines from `log_level` on arrive as CLUSTER_EVENT_LOG_LINE with `log_tag`. They are dropped
   * while the queue is full. */
  uint64_t log_tag;
  int32_t log_level;    /* CLUSTER_LEVEL_*; 0: no lines. */
  uint32_t workers_max; /* Limits the threads that call a cluster_state; 0: the default. */
  /* If not 0, the runtime opens no port. It asks you for connections by CLUSTER_EVENT_DIAL with
   * this tag, and takes those of cluster_runtime_accept. */
  uint64_t dial_tag;
  int64_t dial_timeout_ms; /* 0: three seconds. */
  /* Instead of files: mutual TLS among all that have this secret; see cluster/secret.hpp. A node
   * takes its secret in cluster_enrollment instead, on a `managed` runtime. */
  const char* secret;
} cluster_runtime_options;
#define CLUSTER_RUNTIME_OPTIONS_INIT \
  { sizeof(cluster_runtime_options), NULL, NULL, NULL, NULL, 0, NULL, 0, 0, 0, 0, 0, 0, 0, NULL }

CLUSTER_API int32_t cluster_runtime_open(const cluster_runtime_options*, cluster_runtime** out);
CLUSTER_API void cluster_runtime_close(cluster_runtime*);

/* Makes a random secret for a runtime or an enrollment. Free `out` with cluster_text_free. */
CLUSTER_API int32_t cluster_make_secret(char** out);

/* Stores a user's credentials in the directory, or brings them up to date. Call it at each start;
 * after the first, `token` may be NULL. It blocks while it asks the masters, and fails like
 * Credentials::enroll (cluster/credentials.hpp). */
CLUSTER_API int32_t cluster_login(const char* directory, const char* token);

/* ---- The host's own port; see cluster/connections.hpp ---- */

enum { CLUSTER_PEER_UNKNOWN = 0, CLUSTER_PEER_CLIENT = 1, CLUSTER_PEER_MEMBER = 2 };

/* Describes a socket that you hand over; NULL selects the defaults. */
typedef struct cluster_connection {
  size_t size;
  cluster_slice received; /* The bytes that you have read beyond your own handshake. */
  int32_t peer;           /* Whom you have authenticated: CLUSTER_PEER_* */
  int32_t reserved;
  uint64_t member;     /* CLUSTER_PEER_MEMBER only: its id. */
  const char* address; /* "host:port" of the peer, for log lines; may be NULL. */
} cluster_connection;
#define CLUSTER_CONNECTION_INIT \
  { sizeof(cluster_connection), {NULL, 0}, 0, 0, 0, NULL }

typedef struct cluster_dial {
  const char* host;
  uint32_t port;
  uint32_t reserved;
  uint64_t member;    /* The member that is expected there; 0: any. */
  int64_t timeout_ms; /* A connection that comes later is closed. */
} cluster_dial;

/* Hands over an accepted stream socket, which the library owns whatever the call returns. `listen`
 * is NULL, or selects one of several logs or log hosts by its "host:port". Fails with
 * CLUSTER_E_NOT_FOUND while no such log is open. */
CLUSTER_API int32_t cluster_runtime_accept(cluster_runtime*, int descriptor,
                                           const cluster_connection*, const char* listen);
/* Respond to each CLUSTER_EVENT_DIAL with one of these calls, also after its timeout: at most 32
 * dials are open for one endpoint and member. The library owns the socket whatever the call
 * returns. A wrong argument ends the dial too. Closing the runtime ends all dials at once. */
CLUSTER_API int32_t cluster_dial_complete(cluster_runtime*, uint64_t dial, int descriptor,
                                          const cluster_connection*);
CLUSTER_API int32_t cluster_dial_fail(cluster_runtime*, uint64_t dial, const char* why);

/* ---- Calls ---- */

/* Options of a call; NULL selects the defaults. */
typedef struct cluster_call {
  size_t size;
  int64_t timeout_ms; /* 0: the log's request timeout. */
  int32_t is_local;   /* Reads of keys only: answer from this member's state without asking; may be
                         old. */
  int32_t reserved;
  cluster_slice space; /* Calls for keys only: the namespace. */
} cluster_call;
#define CLUSTER_CALL_INIT                      \
  {                                            \
    sizeof(cluster_call), 0, 0, 0, { NULL, 0 } \
  }

/* ---- The log: see cluster/log.hpp for what each call guarantees ---- */

typedef struct cluster_member {
  uint64_t id;
  const char* host;
  uint16_t port;
  uint8_t role; /* CLUSTER_VOTER, _WITNESS, _LEARNER */
  uint8_t has_joined;
  uint8_t is_heard;
  uint8_t reserved[3];
  uint64_t chosen_end; /* It has all entries before this position; 0: unknown. */
} cluster_member;
enum { CLUSTER_VOTER = 0, CLUSTER_WITNESS = 1, CLUSTER_LEARNER = 2 };

/* A member announces these. The array belongs to its event, as the items do. */
typedef struct cluster_member_details {
  const char* label; /* "" until the member has been heard. */
  uint32_t priority;
  uint32_t reserved;
} cluster_member_details;

typedef struct cluster_entry {
  uint64_t position;
  cluster_slice data;
} cluster_entry;

typedef struct cluster_state_writer cluster_state_writer;
typedef struct cluster_state_reader cluster_state_reader;
typedef struct cluster_session_list cluster_session_list;

typedef struct cluster_checkpoint {
  uint64_t applied_end;    /* All entries before this one are applied; 0: the state is new. */
  cluster_slice log_state; /* Opaque. */
} cluster_checkpoint;

/* The state that answers proposals; cluster/replicated_state.hpp has the contract.
 *
 * Threads of the library call the functions from the log's open until its close returns, one at a
 * time. Only `write_snapshot` and `release_snapshot` run in parallel with the others. They must not
 * wait for their log or close it. Bytes that they yield must stay valid until the next `apply`,
 * `answer_query` or `checkpoint`.
 *
 * They return 0, or an error from cluster_state_fail or another function of the library. A failed
 * snapshot is discarded, an interrupted copy is repeated, and the error of a query goes to its
 * caller; every other error stops this replica. */
typedef struct cluster_state {
  size_t size;
  void* context;
  int32_t (*apply)(void* context, const cluster_entry*, cluster_slice* result);
  /* Yields a view of the state, quickly. It is written at most once, and always released. */
  int32_t (*begin_snapshot)(void* context, void** view);
  int32_t (*write_snapshot)(void* context, void* view, cluster_state_writer*);
  void (*release_snapshot)(void* context, void* view); /* May be NULL. */
  int32_t (*restore)(void* context, cluster_state_reader*);
  /* State on disk has all three of these, and state in memory none. */
  int32_t (*checkpoint)(void* context, cluster_checkpoint* stored);
  int32_t (*commit)(void* context, const cluster_checkpoint*);
  int32_t (*sync)(void* context);

  /* The rest is optional. This one replaces `apply`, and also gets the leader's clock in
   * milliseconds since 1970, which is 0 without `entry_times`. */
  int32_t (*apply_timed)(void* context, const cluster_entry*, int64_t time_ms,
                         cluster_slice* result);
  int32_t (*answer_query)(void* context, cluster_slice request, cluster_slice* response);
  /* Only state on disk may have those below. A failed estimate counts as unknown. */
  int32_t (*estimate_state_bytes)(void* context, uint64_t* bytes);
  int32_t (*discard_outdated_state)(void* context);
  /* A state of immutable files has all three of these: see StateFiles. */
  const char* transfer_directory;
  int32_t (*link_files)(void* context, const char* directory);
  int32_t (*adopt_files)(void* context, const char* directory);
  /* A state with a table for sessions has both of these: see SessionStore. */
  int32_t (*put_session)(void* context, cluster_slice key, cluster_slice value);
  int32_t (*load_sessions)(void* context, cluster_session_list*);
} cluster_state;
#define CLUSTER_STATE_INIT                                                                         \
  {                                                                                                \
    sizeof(cluster_state), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, \
        NULL, NULL, NULL, NULL, NULL, NULL                                                         \
  }

/* Sets this thread's error text and returns CLUSTER_E_FAILED. */
CLUSTER_API int32_t cluster_state_fail(const char* why);
/* Write and read a snapshot's next bytes, and wait for the disk or the other member. `*count` is 0
 * at the end and after an error; `restore` must not keep what it has read before an error. One
 * thread at a time may use the handle, until the function that received it returns. */
CLUSTER_API int32_t cluster_state_write(cluster_state_writer*, cluster_slice data);
CLUSTER_API int32_t cluster_state_read(cluster_state_reader*, void* to, size_t capacity,
                                       size_t* count);
/* Copies a record to the list; `load_sessions` calls it for each one. */
CLUSTER_API int32_t cluster_session_list_add(cluster_session_list*, cluster_slice key,
                                             cluster_slice value);

typedef struct cluster_result {
  int32_t error;      /* 0 or CLUSTER_E_* */
  int32_t outcome;    /* for errors: CLUSTER_MAYBE or CLUSTER_NOT_APPLIED */
  cluster_slice data; /* The result of `apply`, or the error's text. */
} cluster_result;

/* Turns an option off whose 0 selects the default. Only the options that name it take it. */
#define CLUSTER_OFF UINT64_MAX

typedef struct cluster_log_options {
  size_t size;
  const char* directory;
  /* The next three fields turn an empty directory into a founder; `cluster` and `members` must be
   * the same at every founder. Alternatively `join`, a token, turns it into a new member. A
   * directory that already belongs to a member needs none of them. */
  uint64_t cluster;
  uint64_t self;
  const cluster_member* members; /* id, host, port count */
  size_t member_count;
  const char* join;
  const char* listen_host; /* NULL: the endpoint that the members know. */
  uint16_t listen_port;
  uint8_t has_state_machine; /* 1: entries arrive as CLUSTER_EVENT_APPLY with `machine_tag`. */
  uint8_t lease_reads;
  uint8_t reserved[4];
  uint64_t machine_tag;
  int64_t request_timeout_ms; /* 0 selects the default, here and below. */
  int64_t election_timeout_ms;
  int64_t heartbeat_interval_ms;
  uint64_t entry_size_max;
  uint64_t queue_bytes_max;
  uint64_t store_bytes_max;
  uint64_t snapshot_after_bytes;
  uint64_t snapshot_after_entries;
  int32_t serve_clients; /* 1: accepts cluster_log_client_open or cluster_registry_connect. */
  int32_t reserved_too;
  const cluster_state* state;   /* Logs only, in place of `has_state_machine`. */
  uint64_t snapshot_keep_bytes; /* Entries kept before a snapshot, for members that are behind. */
  int64_t state_stall_timeout_ms;
  int64_t disk_stall_timeout_ms;
  uint64_t catch_up_bytes_per_second; /* CLUSTER_OFF: no limit. */
  uint64_t scrub_bytes_per_second;    /* CLUSTER_OFF: never. */
  uint64_t clock_drift_permille_max;  /* CLUSTER_OFF: no drift. */
  uint64_t compress_min;
  uint64_t reserved_bytes;
  uint64_t free_bytes_min;
  uint32_t priority;          /* The ready voter with the highest one leads. */
  uint8_t has_priority;       /* 1: a `priority` of 0 means that this member never leads. */
  uint8_t has_free_bytes_min; /* 1: a `free_bytes_min` of 0 means that the disk may be filled. */
  uint8_t entry_times;        /* 1: `apply_timed` gets a time. All members must set it. */
  uint8_t reserved_byte;
  const char* label;
  const cluster_member* addresses; /* The id, host and port of members that have moved. */
  size_t address_count;
} cluster_log_options;
#define CLUSTER_LOG_OPTIONS_INIT                                                                  \
  {                                                                                               \
    sizeof(cluster_log_options), NULL, 0, 0, NULL, 0, NULL, NULL, 0, 0, 0, {0, 0, 0, 0}, 0, 0, 0, \
        0, 0, 0, 0, 0, 0, 0, 0, NULL, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, 0     \
  }

CLUSTER_API int32_t cluster_log_open(cluster_runtime*, const cluster_log_options*,
                                     cluster_log** out);
/* Creates a new log, together with the other `members`. Later starts call cluster_log_open without
 * `members`, so that a lost disk is an error and never a second log. */
CLUSTER_API int32_t cluster_log_found(cluster_runtime*, const cluster_log_options*,
                                      cluster_log** out);
/* Creates a log from a backup, in an empty directory and with this replica as its only member.
 * State on disk must be new, and is restored on this thread. */
CLUSTER_API int32_t cluster_log_restore(cluster_runtime*, const char* path,
                                        const cluster_log_options*, cluster_log** out);
/* Opens a log that has lost its quorum for good, with this replica as its only member. */
CLUSTER_API int32_t cluster_log_recover(cluster_runtime*, const cluster_log_options*,
                                        cluster_log** out);
CLUSTER_API void cluster_log_close(cluster_log*);
/* Waits for the running functions of the log's cluster_state and calls none afterwards, so the
 * replica stops when it needs one. For an interpreter that exits while the log is open. Unlike
 * closing, it also waits while another member holds up a copy. */
CLUSTER_API void cluster_log_detach_state(cluster_log*);

/* Has each member's cluster_state apply the command exactly once. Yields CLUSTER_EVENT_DONE, whose
 * items are the result's bytes. */
CLUSTER_API int32_t cluster_log_propose(cluster_log*, cluster_slice command, const cluster_call*,
                                        uint64_t tag);
/* Proposes independent commands; yields CLUSTER_EVENT_RESULTS once each has succeeded or failed. */
CLUSTER_API int32_t cluster_log_propose_all(cluster_log*, const cluster_slice* commands,
                                            size_t count, const cluster_call*, uint64_t tag);
/* Proposes under your own key. A repetition with that key, from any process and also after a crash,
 * is not applied again and yields the first result. */
CLUSTER_API int32_t cluster_log_propose_once(cluster_log*, cluster_slice key, cluster_slice command,
                                             const cluster_call*, uint64_t tag);
/* Calls `answer_query` after a barrier. Yields CLUSTER_EVENT_DONE, whose items are the response. */
CLUSTER_API int32_t cluster_log_query(cluster_log*, cluster_slice request, const cluster_call*,
                                      uint64_t tag);
/* Writes a file from which a log can be restored; yields CLUSTER_EVENT_DONE with its position. */
CLUSTER_API int32_t cluster_log_backup(cluster_log*, const char* path, const cluster_call*,
                                       uint64_t tag);
/* Does the same without a quorum: the file has what this replica holds. */
CLUSTER_API int32_t cluster_log_backup_local(cluster_log*, const char* path, const cluster_call*,
                                             uint64_t tag);

/* Appends an entry; yields CLUSTER_EVENT_DONE with the position. */
CLUSTER_API int32_t cluster_log_append(cluster_log*, cluster_slice data, const cluster_call*,
                                       uint64_t tag);
/* Appends several entries; yields CLUSTER_EVENT_POSITIONS. */
CLUSTER_API int32_t cluster_log_append_all(cluster_log*, const cluster_slice* entries, size_t count,
                                           const cluster_call*, uint64_t tag);
/* Reads up to `bytes_max`, but at least one entry if there is one; yields CLUSTER_EVENT_ENTRIES. */
CLUSTER_API int32_t cluster_log_read(cluster_log*, uint64_t from, uint64_t to, size_t bytes_max,
                                     const cluster_call*, uint64_t tag);
/* Learns everything that was chosen before the call; yields CLUSTER_EVENT_RANGE. */
CLUSTER_API int32_t cluster_log_catch_up(cluster_log*, const cluster_call*, uint64_t tag);
/* Follows the log: yields CLUSTER_EVENT_ENTRIES repeatedly, starting at `from`, until the log is
 * closed or an event has an error, such as CLUSTER_E_TRUNCATED. */
CLUSTER_API int32_t cluster_log_follow(cluster_log*, uint64_t from, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE with `range().end` once there may be an entry at `from` or later.
 * Together with cluster_log_read this lets you follow the log at your own pace. */
CLUSTER_API int32_t cluster_log_wait(cluster_log*, uint64_t from, uint64_t tag);
/* Yield CLUSTER_EVENT_LEADERSHIP and CLUSTER_EVENT_HEALTH now and after each change. */
CLUSTER_API int32_t cluster_log_watch_leadership(cluster_log*, uint64_t tag);
CLUSTER_API int32_t cluster_log_watch_health(cluster_log*, uint64_t tag);
/* Removes old entries; yields CLUSTER_EVENT_DONE with the first position that is kept. */
CLUSTER_API int32_t cluster_log_truncate(cluster_log*, uint64_t to, const cluster_call*,
                                         uint64_t tag);
/* These two require a state machine and yield CLUSTER_EVENT_DONE with the position that was
 * reached. A barrier's event arrives after the CLUSTER_EVENT_APPLY of all entries that it waited
 * for, or after the cluster_state has applied them. */
CLUSTER_API int32_t cluster_log_take_snapshot(cluster_log*, const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_read_barrier(cluster_log*, const cluster_call*, uint64_t tag);

/* Yields CLUSTER_EVENT_MEMBERS. */
CLUSTER_API int32_t cluster_log_members(cluster_log*, uint64_t tag);
/* Adds a learner or witness; yields CLUSTER_EVENT_TOKEN with the token to start it with. */
CLUSTER_API int32_t cluster_log_add_member(cluster_log*, const char* host, uint16_t port,
                                           int32_t role, const cluster_call*, uint64_t tag);
/* Does the same for a log of a cluster_log_host; `id` is the new host's `self`. */
CLUSTER_API int32_t cluster_log_add_host(cluster_log*, uint64_t id, const char* host, uint16_t port,
                                         int32_t role, const cluster_call*, uint64_t tag);
/* Makes the learner `to` a voter once it has caught up, and removes `from`. This and the next
 * three yield CLUSTER_EVENT_MEMBERS. */
CLUSTER_API int32_t cluster_log_replace_member(cluster_log*, uint64_t from, uint64_t to,
                                               const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_set_role(cluster_log*, uint64_t member, int32_t role,
                                         const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_remove_member(cluster_log*, uint64_t member, const cluster_call*,
                                              uint64_t tag);
CLUSTER_API int32_t cluster_log_set_address(cluster_log*, uint64_t member, const char* host,
                                            uint16_t port, const cluster_call*, uint64_t tag);
/* Replaces this member's priority until the log is closed; 0: it never leads. */
CLUSTER_API int32_t cluster_log_set_priority(cluster_log*, uint32_t priority);
/* Makes the member the leader; yields CLUSTER_EVENT_LEADERSHIP. */
CLUSTER_API int32_t cluster_log_transfer(cluster_log*, uint64_t member, const cluster_call*,
                                         uint64_t tag);

/* Yields CLUSTER_EVENT_WRITER: the only writer from now on; older ones fail with CLUSTER_E_FENCED.
 */
CLUSTER_API int32_t cluster_log_start_writer(cluster_log*, const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_writer_append(cluster_writer*, cluster_slice data, const cluster_call*,
                                          uint64_t tag);
CLUSTER_API void cluster_writer_close(cluster_writer*); /* Close it before its log. */

typedef struct cluster_log_status {
  size_t size;
  uint64_t self;
  uint64_t first; /* Positions [first, end) can be read here. */
  uint64_t end;
  uint64_t term;
  uint64_t leader; /* 0: no known leader. */
  int32_t is_leader;
  int32_t is_live;
  int32_t is_ready;
  int32_t reserved;
  char reason[256]; /* Why it is not ready, possibly truncated; "" when it is. */
} cluster_log_status;
/* Never blocks. Set `status->size` before the call. */
CLUSTER_API int32_t cluster_log_read_status(cluster_log*, cluster_log_status* status);

/* Respond to CLUSTER_EVENT_SNAPSHOT. The snapshot must contain the state after all events that came
 * before that one. Write it in any number of parts, now or later, from any thread, and then end it;
 * pass an error if there will be no snapshot. */
CLUSTER_API int32_t cluster_snapshot_write(cluster_log*, uint64_t snapshot, cluster_slice data);
CLUSTER_API int32_t cluster_snapshot_end(cluster_log*, uint64_t snapshot, int32_t error);
/* Ends it with CLUSTER_E_FAILED and a reason for the log line and the caller. */
CLUSTER_API int32_t cluster_snapshot_fail(cluster_log*, uint64_t snapshot, const char* why);

/* Writes the metrics in Prometheus' text format: copies up to `capacity` bytes, with a terminating
 * 0 if there is room, and returns the length of the whole text. */
CLUSTER_API size_t cluster_log_metrics(cluster_log*, char* to, size_t capacity);

/* ---- Many logs in one process; see cluster/log_host.hpp ---- */

typedef struct cluster_log_host cluster_log_host;

typedef struct cluster_log_host_options {
  size_t size;
  const char* directory;
  uint64_t cluster; /* An existing directory knows this and `self`. */
  uint64_t self;
  const char* listen;     /* "10.0.0.1:7400" */
  int64_t silence_max_ms; /* 0 selects the default, here and below. */
  int64_t beat_interval_ms;
  uint64_t store_bytes_max;
  int32_t keep_leaders; /* 1: does not spread the leaders over the hosts. */
  int32_t reserved;
  /* These two limit the copies of all logs' states, in each direction. CLUSTER_OFF: no limit. */
  uint64_t transfers_max;
  uint64_t transfer_bytes_per_second;
  const cluster_member* addresses; /* The id, host and port of hosts that have moved. */
  size_t address_count;
} cluster_log_host_options;
#define CLUSTER_LOG_HOST_OPTIONS_INIT \
  { sizeof(cluster_log_host_options), NULL, 0, 0, NULL, 0, 0, 0, 0, 0, 0, 0, NULL, 0 }

CLUSTER_API int32_t cluster_log_host_open(cluster_runtime*, const cluster_log_host_options*,
                                          cluster_log_host** out);
CLUSTER_API void cluster_log_host_close(cluster_log_host*); /* Its open logs keep working. */
/* The next five wait for the disk. The options need no directory, identity or endpoint. */
CLUSTER_API int32_t cluster_log_host_open_log(cluster_log_host*, uint64_t log,
                                              const cluster_log_options*, cluster_log** out);
/* Creates a new log, like cluster_log_found. */
CLUSTER_API int32_t cluster_log_host_found_log(cluster_log_host*, uint64_t log,
                                               const cluster_log_options*, cluster_log** out);
/* Creates a log from a file of cluster_log_backup, with this host as its only member. */
CLUSTER_API int32_t cluster_log_host_restore_log(cluster_log_host*, uint64_t log, const char* path,
                                                 const cluster_log_options*, cluster_log** out);
/* Opens a log that has lost its quorum for good, with this host as its only member. */
CLUSTER_API int32_t cluster_log_host_recover_log(cluster_log_host*, uint64_t log,
                                                 const cluster_log_options*, cluster_log** out);
/* Deletes this host's replica, which must be closed. */
CLUSTER_API int32_t cluster_log_host_remove_log(cluster_log_host*, uint64_t log);
/* Yields CLUSTER_EVENT_DONE, whose items are the ids (uint64_t) of all logs, open or not. */
CLUSTER_API int32_t cluster_log_host_logs(cluster_log_host*, uint64_t tag);
CLUSTER_API uint64_t cluster_log_host_self(cluster_log_host*);
/* These two copy their text as cluster_log_metrics does. */
CLUSTER_API size_t cluster_log_host_endpoint(cluster_log_host*, char* to, size_t capacity);
CLUSTER_API size_t cluster_log_host_metrics(cluster_log_host*, char* to, size_t capacity);

/* ---- A log for processes that are not its members; see cluster/log_client.hpp ---- */

typedef struct cluster_log_client cluster_log_client;

typedef struct cluster_log_client_options {
  size_t size;
  uint64_t cluster;
  const char* members; /* Some of them: "10.0.0.1:7400,10.0.0.2:7400" */
  uint64_t log;        /* The log's id if the members are cluster_log_hosts. */
  int32_t is_hosted;   /* 1: they are, although `log` is 0. */
  int32_t reserved;
  int64_t request_timeout_ms; /* 0 selects the default, here and below. */
  uint64_t queue_bytes_max;
} cluster_log_client_options;
#define CLUSTER_LOG_CLIENT_OPTIONS_INIT \
  { sizeof(cluster_log_client_options), 0, NULL, 0, 0, 0, 0, 0 }

CLUSTER_API int32_t cluster_log_client_open(cluster_runtime*, const cluster_log_client_options*,
                                            cluster_log_client** out);
CLUSTER_API void cluster_log_client_close(cluster_log_client*);
/* These work like the functions of a cluster_log. */
CLUSTER_API int32_t cluster_log_client_propose(cluster_log_client*, cluster_slice command,
                                               const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_client_propose_once(cluster_log_client*, cluster_slice key,
                                                    cluster_slice command, const cluster_call*,
                                                    uint64_t tag);
CLUSTER_API int32_t cluster_log_client_query(cluster_log_client*, cluster_slice request,
                                             const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_client_append(cluster_log_client*, cluster_slice data,
                                              const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_client_read(cluster_log_client*, uint64_t from, uint64_t to,
                                            size_t bytes_max, const cluster_call*, uint64_t tag);
CLUSTER_API int32_t cluster_log_client_catch_up(cluster_log_client*, const cluster_call*,
                                                uint64_t tag);
CLUSTER_API size_t cluster_log_client_metrics(cluster_log_client*, char* to, size_t capacity);

/* ---- Changes of agents, frameworks, jobs and tasks; see cluster/events.hpp ---- */

typedef struct cluster_events cluster_events;

typedef struct cluster_events_options {
  size_t size;
  const char* masters; /* "10.0.0.1:7001,10.0.0.2:7001" */
  const char* cursor;  /* That of an earlier event. NULL: all rows first; "now": later changes. */
  const char* token;   /* Proves who the program is; NULL: the certificate of the runtime does. */
} cluster_events_options;
#define CLUSTER_EVENTS_OPTIONS_INIT \
  { sizeof(cluster_events_options), NULL, NULL, NULL }

typedef struct cluster_row_change {
  const char* table; /* "agents", "frameworks", "roles", "jobs", "services" or "tasks" */
  const char* key;
  const char* row; /* JSON. "": the row was removed. */
} cluster_row_change;

typedef struct cluster_state_changes {
  const char* cursor; /* With it, another stream continues after these changes. */
  const cluster_row_change* rows;
  size_t row_count;
} cluster_state_changes;

CLUSTER_API int32_t cluster_events_open(cluster_runtime*, const cluster_events_options*,
                                        cluster_events** out);
/* Yields CLUSTER_EVENT_STATE once there are changes. With CLUSTER_FLAG_FIRST, forget all rows
 * before; with CLUSTER_FLAG_MORE, more changes follow before the state is that of the position.
 * Only one such call may be open at a time. */
CLUSTER_API int32_t cluster_events_next(cluster_events*, uint64_t tag);
CLUSTER_API void cluster_events_close(cluster_events*);

/* ---- The registry: keys, transactions, watches, leases; see cluster/registry.hpp ---- */

typedef struct cluster_key_value {
  cluster_slice key;
  cluster_slice value;
  uint64_t created;
  uint64_t modified;
  uint64_t version;
  uint64_t lease;
} cluster_key_value;

typedef struct cluster_change {
  int32_t is_deleted; /* 1: `now` holds the key's name and the revision of its deletion. */
  int32_t has_before;
  cluster_key_value now;
  cluster_key_value before;
} cluster_change;

/* The range [begin, end). With other kinds `end` is ignored: CLUSTER_RANGE_KEY selects only
 * `begin`, _PREFIX all keys that start with `begin`, and _FROM all keys from `begin` on. */
typedef struct cluster_key_range {
  int32_t kind;
  int32_t reserved;
  cluster_slice begin;
  cluster_slice end;
} cluster_key_range;
enum {
  CLUSTER_RANGE_BETWEEN = 0,
  CLUSTER_RANGE_KEY = 1,
  CLUSTER_RANGE_PREFIX = 2,
  CLUSTER_RANGE_FROM = 3
};

/* A condition. A missing key has the number 0 for every target and no value; a comparison with its
 * value is false. */
typedef struct cluster_compare {
  cluster_slice key;
  int32_t target; /* CLUSTER_COMPARE_* */
  int32_t is;     /* CLUSTER_EQUAL ... */
  uint64_t number;
  cluster_slice value;
} cluster_compare;
enum {
  CLUSTER_COMPARE_VALUE = 0,
  CLUSTER_COMPARE_VERSION = 1,
  CLUSTER_COMPARE_CREATED = 2,
  CLUSTER_COMPARE_MODIFIED = 3,
  CLUSTER_COMPARE_LEASE = 4,
  CLUSTER_COMPARE_EXISTS = 5 /* number 1: exists; 0: is missing */
};
enum { CLUSTER_EQUAL = 0, CLUSTER_NOT_EQUAL = 1, CLUSTER_LESS = 2, CLUSTER_GREATER = 3 };

typedef struct cluster_operation {
  int32_t kind; /* CLUSTER_PUT, _DELETE, _READ */
  uint32_t flags;
  cluster_key_range range; /* For CLUSTER_PUT, `begin` is the key. */
  cluster_slice value;
  uint64_t lease;
  uint64_t limit; /* CLUSTER_READ only: number of keys; 0: no limit. */
} cluster_operation;
enum { CLUSTER_PUT = 0, CLUSTER_DELETE = 1, CLUSTER_READ = 2 };
enum { CLUSTER_WANTS_PREVIOUS = 1, CLUSTER_KEEPS_LEASE = 2, CLUSTER_KEYS_ONLY = 4 };

typedef struct cluster_operation_result {
  int32_t kind;
  uint32_t flags;                /* CLUSTER_READ only: CLUSTER_FLAG_MORE. */
  uint64_t count;                /* Number of keys that were deleted, or that are in the range. */
  const cluster_key_value* keys; /* The keys that were read, or the previous ones if requested. */
  size_t key_count;
} cluster_operation_result;

typedef struct cluster_transaction {
  size_t size;
  const cluster_compare* when; /* If all hold, `then` is executed, otherwise `otherwise`. */
  size_t when_count;
  const cluster_operation* then;
  size_t then_count;
  const cluster_operation* otherwise;
  size_t otherwise_count;
} cluster_transaction;
#define CLUSTER_TRANSACTION_INIT \
  { sizeof(cluster_transaction), NULL, 0, NULL, 0, NULL, 0 }

typedef struct cluster_read_options {
  size_t size;
  uint64_t at;    /* Revision; 0: the newest. */
  uint64_t limit; /* Number of keys; 0: no limit. */
  uint64_t bytes_max;
  int32_t keys_only;
  int32_t count_only;
} cluster_read_options;
#define CLUSTER_READ_OPTIONS_INIT \
  { sizeof(cluster_read_options), 0, 0, 1 << 20, 0, 0 }

typedef struct cluster_watch_options {
  size_t size;
  uint64_t from; /* Revision; 0: the next one. */
  int32_t no_puts;
  int32_t no_deletes;
  int32_t wants_previous;
  int32_t wants_progress;
} cluster_watch_options;
#define CLUSTER_WATCH_OPTIONS_INIT \
  { sizeof(cluster_watch_options), 0, 0, 0, 0, 0 }

/* Opens a member. The options must not request a state machine. */
CLUSTER_API int32_t cluster_registry_open(cluster_runtime*, const cluster_log_options*,
                                          cluster_registry** out);

typedef struct cluster_connect_options {
  size_t size;
  const cluster_member* members; /* host, port: masters, or members that serve clients */
  size_t member_count;
  int64_t request_timeout_ms; /* 0: the default. */
  const char* token; /* Proves who the program is; NULL: the certificate of the runtime does. */
} cluster_connect_options;
#define CLUSTER_CONNECT_OPTIONS_INIT \
  { sizeof(cluster_connect_options), NULL, 0, 0, NULL }

/* Opens a registry for a process that is not a member; all calls below accept it. A write is
 * applied once, however often it had to be sent. The first call connects. */
CLUSTER_API int32_t cluster_registry_connect(cluster_runtime*, const cluster_connect_options*,
                                             cluster_registry** out);
CLUSTER_API void cluster_registry_close(cluster_registry*); /* Close its watches and locks first. */
/* Returns the registry's log for members, status, leadership and metrics. It belongs to the
 * registry: do not close it. A connected client has no log: calls return CLUSTER_E_UNSUPPORTED. */
CLUSTER_API cluster_log* cluster_registry_log(cluster_registry*);

/* Yields CLUSTER_EVENT_KEYS with one key or none. */
CLUSTER_API int32_t cluster_registry_get(cluster_registry*, cluster_slice key, const cluster_call*,
                                         uint64_t tag);
/* Yields CLUSTER_EVENT_KEYS. NULL options select the defaults. */
CLUSTER_API int32_t cluster_registry_range(cluster_registry*, const cluster_key_range*,
                                           const cluster_read_options*, const cluster_call*,
                                           uint64_t tag);
/* Yields CLUSTER_EVENT_DONE with the revision. */
CLUSTER_API int32_t cluster_registry_put(cluster_registry*, cluster_slice key, cluster_slice value,
                                         uint64_t lease, const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE with the number of deleted keys. */
CLUSTER_API int32_t cluster_registry_erase(cluster_registry*, const cluster_key_range*,
                                           const cluster_call*, uint64_t tag);
/* Deletes any number of keys: in one transaction if that may delete so many, otherwise in several,
 * and others see the intermediate states. Yields CLUSTER_EVENT_DONE; a: the number of deleted keys,
 * b: the revision of the last change. After an error some keys may be left: call it again. */
CLUSTER_API int32_t cluster_registry_erase_all(cluster_registry*, const cluster_key_range*,
                                               const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_TRANSACTION. */
CLUSTER_API int32_t cluster_registry_transact(cluster_registry*, const cluster_transaction*,
                                              const cluster_call*, uint64_t tag);

CLUSTER_API int32_t cluster_registry_watch(cluster_registry*, const cluster_key_range*,
                                           const cluster_watch_options*, const cluster_call*,
                                           cluster_watch** out);
/* Yields CLUSTER_EVENT_CHANGES once there are any, and finally CLUSTER_EVENT_WATCH_END. Only one
 * such call may be open at a time. */
CLUSTER_API int32_t cluster_watch_next(cluster_watch*, uint64_t tag);
CLUSTER_API void cluster_watch_close(cluster_watch*);

/* Yields CLUSTER_EVENT_LEASE. With `is_kept` the lease is renewed automatically until it is revoked
 * or the registry is closed. */
CLUSTER_API int32_t cluster_registry_grant_lease(cluster_registry*, int64_t ttl_ms, int32_t is_kept,
                                                 const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE, or CLUSTER_E_NOT_FOUND if the lease has ended. */
CLUSTER_API int32_t cluster_registry_renew_lease(cluster_registry*, uint64_t lease,
                                                 const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE with the revision. */
CLUSTER_API int32_t cluster_registry_revoke_lease(cluster_registry*, uint64_t lease,
                                                  const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_LEASE_LOST once, when a lease that is kept here is lost: stop acting on it.
 */
CLUSTER_API int32_t cluster_registry_lease_loss(cluster_registry*, uint64_t lease, uint64_t tag);

CLUSTER_API int32_t cluster_registry_compact(cluster_registry*, uint64_t revision,
                                             const cluster_call*, uint64_t tag);
/* Creates or changes a namespace; 0: no limit. Yields CLUSTER_EVENT_DONE with the revision. */
CLUSTER_API int32_t cluster_registry_set_namespace(cluster_registry*, cluster_slice name,
                                                   uint64_t keys_max, uint64_t bytes_max,
                                                   const cluster_call*, uint64_t tag);

/* Locks and elections: see cluster/recipes.hpp. They yield CLUSTER_EVENT_LOCK once the lock is held
 * or the election is won. */
typedef struct cluster_lock_options {
  size_t size;
  int64_t ttl_ms;      /* How long others wait if the holder dies; 0: 10,000. */
  int64_t patience_ms; /* Maximum time to wait for one's turn; 0: no limit. */
  int32_t is_shared;
  int32_t reserved;
  cluster_slice space;
} cluster_lock_options;
#define CLUSTER_LOCK_OPTIONS_INIT                         \
  {                                                       \
    sizeof(cluster_lock_options), 0, 0, 0, 0, { NULL, 0 } \
  }

CLUSTER_API int32_t cluster_registry_lock(cluster_registry*, const char* name,
                                          const cluster_lock_options*, uint64_t tag);
CLUSTER_API int32_t cluster_registry_elect(cluster_registry*, const char* name, cluster_slice value,
                                           const cluster_lock_options*, uint64_t tag);
/* Stops waiting for the lock or election that was requested with `tag`. Its event has
 * CLUSTER_E_CANCELLED, unless it was already won. */
CLUSTER_API int32_t cluster_registry_cancel(cluster_registry*, uint64_t tag);
/* Yields CLUSTER_EVENT_KEYS with the leader's value and its token in `modified`; empty if nobody
 * leads. */
CLUSTER_API int32_t cluster_registry_leader(cluster_registry*, const char* name,
                                            const cluster_call*, uint64_t tag);
/* Yields CLUSTER_EVENT_LEASE_LOST once: stop acting on the lock. */
CLUSTER_API int32_t cluster_lock_loss(cluster_lock*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE with the revision. The handle must still be closed afterwards. */
CLUSTER_API int32_t cluster_lock_release(cluster_lock*, uint64_t tag);
/* Releases the lock if it is still held, without waiting. */
CLUSTER_API void cluster_lock_close(cluster_lock*);

/* A fence ensures that only the newest owner of something writes its data here. Owners are
 * identified by the token of a lock, an election or a piece of shared work. The key `name` holds
 * the newest token. Both calls may be repeated after CLUSTER_MAYBE. */

/* Call this first, and read the data afterwards. After CLUSTER_EVENT_DONE no older token can write.
 * CLUSTER_E_FENCED: a newer owner has claimed the fence. */
CLUSTER_API int32_t cluster_fence_claim(cluster_registry*, cluster_slice name, uint64_t token,
                                        const cluster_call*, uint64_t tag);
/* Executes `then` of the transaction if `token` is the newest; `otherwise` must be empty. Yields
 * CLUSTER_EVENT_DONE, with CLUSTER_FLAG_SUCCEEDED if all of `when` held. CLUSTER_E_FENCED: a newer
 * owner has claimed the fence, or `token` never did; stop. */
CLUSTER_API int32_t cluster_fence_write(cluster_registry*, cluster_slice name, uint64_t token,
                                        const cluster_transaction*, const cluster_call*,
                                        uint64_t tag);

/* ---- A node: copies of a program that form a cluster; see cluster/node.hpp ----
 *
 *   cluster_enrollment enrollment = CLUSTER_ENROLLMENT_INIT;
 *   enrollment.secret = getenv("CLUSTER_SECRET");
 *   enrollment.peers = "10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400";
 *   cluster_node_options how = CLUSTER_NODE_OPTIONS_INIT;
 *   how.directory = "data";
 *   how.enrollment = &enrollment;
 *   cluster_node_open(runtime, &how, &node);                       // The runtime is `managed`.
 *   cluster_registry* registry = cluster_node_registry(node);
 *
 * Endpoints are text here: "10.0.0.1:7400" or "[::1]:7400"; lists are separated by commas. */

/* Options of the agent that runs a node's tasks. */
typedef struct cluster_agent_options {
  size_t size;
  const char* directory;  /* NULL: inside the node's directory. */
  const char* masters;    /* NULL: the node itself, if it is a member. */
  const char* listen;     /* Serves the logs of tasks. NULL: 127.0.0.1 and a free port. */
  const char* hostname;   /* NULL: the system's host name. */
  const char* resources;  /* "cpus:4;mem:8192"; NULL: this machine's. */
  const char* supervisor; /* Path of cluster-supervisor; NULL: beside the program, or where it was
                             installed. */
  int32_t no_cgroups;     /* 1: do not limit the resources of tasks. */
  int32_t reserved;
} cluster_agent_options;
#define CLUSTER_AGENT_OPTIONS_INIT \
  { sizeof(cluster_agent_options), NULL, NULL, NULL, NULL, NULL, NULL, 0, 0 }

/* The web UI, its HTTP API and the metrics for Prometheus: see docs/applications/ui.md. */
typedef struct cluster_web_options {
  size_t size;
  const char* listen;    /* NULL: 127.0.0.1:5050. Port 0 selects a free port. */
  const char* advertise; /* Where other members redirect to. NULL: `listen`. */
  const char* cluster_name;
  /* PEM files for HTTPS: all three or none. Clients need a certificate of these authorities. */
  const char* certificate;
  const char* key;
  const char* authorities;
  int32_t allows_logins; /* 1: HTTPS also admits clients with a token or a login instead. */
  int32_t insecure;      /* 1: allows plain HTTP on an address that other machines reach. */
  /* Logins with OpenID Connect, as in cluster::OidcProvider. NULL: none, or the default. */
  const char* oidc_issuer;
  const char* oidc_client_id;
  const char* oidc_client_secret;
  const char* oidc_scopes;
  const char* oidc_name_claim;
  const char* oidc_groups_claim;
  const char* oidc_callback;
  const char* oidc_authorities;
  int32_t oidc_trusts_email;    /* 1: accepts an address without `email_verified`. */
  const char* oidc_local_users; /* Local users whose names logins may have: "alice bob", or "*". */
} cluster_web_options;
#define CLUSTER_WEB_OPTIONS_INIT                                                                   \
  {                                                                                                \
    sizeof(cluster_web_options), NULL, NULL, NULL, NULL, NULL, NULL, 0, 0, NULL, NULL, NULL, NULL, \
        NULL, NULL, NULL, NULL, 0, NULL                                                            \
  }

/* Creates or joins a cluster that has its own CA: see cluster/enrollment.hpp. Set one of `create`,
 * `token`, `adopt` and `secret`. The runtime must be `managed`, and serves this one node. */
typedef struct cluster_enrollment {
  size_t size;
  int32_t create; /* 1: creates a CA and a cluster of one master that enforces permissions. */
  int32_t reserved;
  const char* token;        /* From the method "create_join_token". It decides `is_no_member`. */
  const char* adopt;        /* A folder with cert.pem, key.pem and ca.pem. */
  const char* advertise;    /* Where the others reach this master. NULL: the node's `listen`. */
  const char* const* hosts; /* Further names and addresses for its HTTPS certificate. */
  size_t host_count;
  const char* secrets_key_file;    /* For `create` and `adopt`: the secrets key to copy. */
  int64_t certificate_lifetime_ms; /* For `create`. 0: 90 days. */
  /* How long cluster_node_open may wait to join. 0: 8 seconds, or 10 minutes with a `secret`. */
  int64_t timeout_ms;
  /* Founds a cluster with the `peers` that have this secret, or joins theirs. The first `voters`
   * copies become members, and further ones only work. */
  const char* secret;
  const char* peers;   /* The same for all copies, written like cluster_node_options.discovery. */
  cluster_slice space; /* The namespace of the copies that only work. A member must create it. */
  uint64_t cancel_tag; /* If not 0, cluster_enrollment_cancel can end the wait for the `peers`. */
} cluster_enrollment;
#define CLUSTER_ENROLLMENT_INIT                                                          \
  {                                                                                      \
    sizeof(cluster_enrollment), 0, 0, NULL, NULL, NULL, NULL, 0, NULL, 0, 0, NULL, NULL, \
        {NULL, 0}, 0                                                                     \
  }

/* Ends the cluster_node_open that has this `cancel_tag` with CLUSTER_E_CANCELLED, unless it
 * completes first. It also ends one that has not begun yet, so use each tag only once. */
CLUSTER_API void cluster_enrollment_cancel(cluster_runtime*, uint64_t cancel_tag);

typedef struct cluster_node_options {
  size_t size;
  const char* directory; /* Used by this node only. Once it belongs to a member, the fields below
                            are not needed. */
  const char* listen;    /* The address for other members; NULL: the endpoint that they know. */
  /* How an empty directory becomes a member. 1 founder: a cluster of this node alone. 2 or more:
   * together with other nodes that are started in the same way, that `discovery` finds, and that
   * prove the same `secret`. */
  uint32_t founders;
  uint32_t voters;       /* Wanted number of voters, maintained automatically; 0: 3. */
  const char* discovery; /* A list, "file:PATH", "dns:NAME:PORT" or "exec:COMMAND". */
  const char* secret;    /* At least 16 bytes. */
  const char* join; /* Alternatively: a token that `cluster members add` created for `listen`. */
  int32_t is_no_member;    /* 1: runs only an agent, without a registry. */
  int32_t leads_no_tasks;  /* 1: does not serve agents and schedulers. Must be the same at all
                              members. */
  int32_t opens_no_socket; /* 1: no socket in its directory for the program `cluster`. */
  int32_t reserved;
  const cluster_agent_options* agent; /* NULL: the node runs no tasks. */
  const char* version;                /* The program's version, shown in lists. */
  /* Only the times and sizes are used; NULL: the defaults. */
  const cluster_log_options* log;
  /* Path of the key that encrypts secrets for tasks. All members need the same file. NULL: this
   * member launches no tasks that use secrets. */
  const char* secrets_key_file;
  /* For requests that tools make through the socket of a node that is no member. NULL: none. */
  const char* token;
  const cluster_web_options* web; /* Members only. NULL: no HTTP. */
  /* Replaces the fields that form a cluster. An enrolled directory needs none. */
  const cluster_enrollment* enrollment;
} cluster_node_options;
#define CLUSTER_NODE_OPTIONS_INIT                                                             \
  {                                                                                           \
    sizeof(cluster_node_options), NULL, NULL, 0, 0, NULL, NULL, NULL, 0, 0, 0, 0, NULL, NULL, \
        NULL, NULL, NULL, NULL, NULL                                                          \
  }

enum {
  CLUSTER_NODE_FORMING =
      0, /* The directory does not belong to a member yet; the node looks for the others. */
  CLUSTER_NODE_JOINING = 1, /* It is catching up with the others. */
  CLUSTER_NODE_SERVING = 2,
  CLUSTER_NODE_ELECTING = 3,
  CLUSTER_NODE_NO_QUORUM = 4, /* Too few members are up. */
  CLUSTER_NODE_FAILED = 5,
  CLUSTER_NODE_CLOSED = 6
};

typedef struct cluster_node_other {
  uint64_t id; /* 0: not known yet. */
  const char* endpoint;
  int32_t role; /* CLUSTER_VOTER, _WITNESS, _LEARNER */
  int32_t is_up;
  const char* problem; /* Why it is not up, or "". */
} cluster_node_other;

typedef struct cluster_node_status {
  int32_t state;      /* CLUSTER_NODE_* */
  uint32_t flags;     /* CLUSTER_FLAG_SELF: it leads. */
  const char* reason; /* Why the node does not serve, or "". */
  const char* advice; /* What an operator can do about it, or "". */
  uint64_t cluster;   /* 0: not formed yet. */
  uint64_t self;
  uint64_t leader;      /* 0: no known leader. */
  const char* endpoint; /* Where the node listens. */
  uint64_t voters;      /* Number of voters. */
  uint64_t voters_up;   /* Number of voters that are up. */
  const cluster_node_other* others;
  size_t other_count;
  const char* agent;         /* The agent's id; "": no agent. */
  const char* agent_problem; /* Why it is not registered with a master, or "". */
} cluster_node_status;

/* The first open with an enrollment's `token` or `secret` blocks until the cluster has admitted the
 * node. Any other returns at once: calls of the node's registry wait until there is a leader. */
CLUSTER_API int32_t cluster_node_open(cluster_runtime*, const cluster_node_options*,
                                      cluster_node** out);
/* Stops the node temporarily: it stays a member, and its tasks keep running. First close everything
 * that uses its registry (watches, locks, work). */
CLUSTER_API void cluster_node_close(cluster_node*);
/* Belongs to the node: do not close it. At a copy that only works it is a client, without a log.
 * NULL: the node is only an agent. */
CLUSTER_API cluster_registry* cluster_node_registry(cluster_node*);
/* Yield CLUSTER_EVENT_NODE, the first immediately, the second once the node serves. After
 * CLUSTER_E_TIMED_OUT the text says why it does not; `timeout_ms` 0 is a minute. */
CLUSTER_API int32_t cluster_node_read_status(cluster_node*, uint64_t tag);
CLUSTER_API int32_t cluster_node_wait(cluster_node*, int64_t timeout_ms, uint64_t tag);
/* Yields CLUSTER_EVENT_NODE_FAILED at most once, and CLUSTER_EVENT_STOP_ASKED when an operator asks
 * the agent to stop. The host should then call cluster_node_stop_agent and end the program. */
CLUSTER_API int32_t cluster_node_watch(cluster_node*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE once the agent has stopped; with `kill_tasks` its tasks have ended by
 * then. */
CLUSTER_API int32_t cluster_node_stop_agent(cluster_node*, int32_t kill_tasks, uint64_t tag);
/* Leaves the cluster permanently: ends the agent's tasks, hands leadership over and removes this
 * node from the members. Yields CLUSTER_EVENT_DONE; then close the node. */
CLUSTER_API int32_t cluster_node_leave(cluster_node*, const cluster_call*, uint64_t tag);
/* Return the addresses for cluster_scheduler_options.masters and the metrics in Prometheus' text
 * format. The text is copied as by cluster_log_metrics. */
CLUSTER_API size_t cluster_node_masters(cluster_node*, char* to, size_t capacity);
CLUSTER_API size_t cluster_node_metrics(cluster_node*, char* to, size_t capacity);
/* Returns in the same way where the web UI listens, "http://127.0.0.1:5050", or "". */
CLUSTER_API size_t cluster_node_web_url(cluster_node*, char* to, size_t capacity);

/* ---- A client: services, jobs, logs and all else that operators do; see cluster/client.hpp ----
 *
 *   cluster_client_call(client, "scale", "{\"name\": \"web\", \"instances\": 5}", NULL, 7);
 *
 * Methods have their names from C++. cluster/client/json.hpp describes arguments and results. */

typedef struct cluster_client cluster_client;
typedef struct cluster_stream cluster_stream;

typedef struct cluster_client_options {
  size_t size;
  /* "10.0.0.1:7001,...". NULL: those of the runtime's `credentials`, or else the masters, token and
   * project of the task's identity, for which the runtime needs no security options. */
  const char* masters;
  const char* socket; /* Replaces `masters`: the directory of a node on this machine. */
  const char* token;  /* An access token. NULL: the runtime's certificate names the caller. */
  int64_t timeout_ms; /* How long each request waits for a leader. 0: 15 seconds. */
} cluster_client_options;
#define CLUSTER_CLIENT_OPTIONS_INIT \
  { sizeof(cluster_client_options), NULL, NULL, NULL, 0 }

/* Options of one call or stream; NULL selects the defaults. */
typedef struct cluster_method_options {
  size_t size;
  int64_t timeout_ms; /* Limits the whole call, or each read of a stream. 0: no limit. */
  const char* token;  /* The call has only this access token's permissions. NULL: the client's. */
  /* Plain names and lists concern this project. NULL: lists have all projects. */
  const char* project;
} cluster_method_options;
#define CLUSTER_METHOD_OPTIONS_INIT \
  { sizeof(cluster_method_options), 0, NULL, NULL }

/* Returns without waiting for the network. */
CLUSTER_API int32_t cluster_client_connect(cluster_runtime*, const cluster_client_options*,
                                           cluster_client** out);
/* Opens a client with the node's permissions. It may be closed before or after the node. */
CLUSTER_API int32_t cluster_node_client(cluster_node*, cluster_client** out);
/* Its streams stay open until they are closed themselves. */
CLUSTER_API void cluster_client_close(cluster_client*);

/* Yields CLUSTER_EVENT_JSON with the result, or "null" if the method has none. `arguments` is a
 * JSON object or NULL. Errors in it and in `method` also arrive as this event. */
CLUSTER_API int32_t cluster_client_call(cluster_client*, const char* method, const char* arguments,
                                        const cluster_method_options*, uint64_t tag);
/* Ends the open calls that have this tag with CLUSTER_E_CANCELLED, unless they complete first. */
CLUSTER_API void cluster_client_cancel(cluster_client*, uint64_t tag);

/* Opens the stream of a method such as "logs". */
CLUSTER_API int32_t cluster_client_stream(cluster_client*, const char* method,
                                          const char* arguments, const cluster_method_options*,
                                          cluster_stream** out);
/* Yields CLUSTER_EVENT_JSON with the next value, or at the end with no text and CLUSTER_FLAG_ENDED.
 * Only one such call may be open at a time. */
CLUSTER_API int32_t cluster_stream_next(cluster_stream*, uint64_t tag);
/* Cancels the stream's work. */
CLUSTER_API void cluster_stream_close(cluster_stream*);

typedef struct cluster_exec_output {
  cluster_slice output;
  cluster_slice error;
  const char* message; /* Why the command could not run or did not end by itself, or a warning. */
  int32_t has_exit;    /* 1: the next two say how it has ended. */
  int32_t exit_code;
  int32_t exit_signal;
} cluster_exec_output;

/* The methods "write_exec" and "exec_output" without JSON, for much data. `session` is the id that
 * "start_exec" or "attach" has returned. Both yield CLUSTER_EVENT_DONE. That of a read has one
 * cluster_exec_output, and the last one has CLUSTER_FLAG_ENDED. */
CLUSTER_API int32_t cluster_exec_write(cluster_client*, const char* session, cluster_slice data,
                                       uint64_t tag);
CLUSTER_API int32_t cluster_exec_read(cluster_client*, const char* session, uint64_t tag);

/* These four implement the methods of JobSpec (cluster/job_spec.hpp), and need no runtime. Specs
 * are JSON, and `options` is a JobFileOptions in JSON or NULL. Free `out` with cluster_text_free.
 */
CLUSTER_API int32_t cluster_job_parse(cluster_slice job_file, const char* options, char** out);
CLUSTER_API int32_t cluster_job_read(const char* path, const char* options, char** out);
CLUSTER_API int32_t cluster_job_normalize(const char* spec, char** out);
CLUSTER_API int32_t cluster_job_to_toml(const char* spec, char** out);
CLUSTER_API void cluster_text_free(char*);

/* ---- Shared work: distributes a program's work among its copies; see cluster/work.hpp ---- */

typedef struct cluster_work_options {
  size_t size;
  cluster_slice space;            /* The namespace of the keys. */
  const char* member;             /* This copy's name; NULL: a random one. */
  const char* address;            /* Where other copies reach this one; any text. */
  const cluster_pair* attributes; /* Names and values, such as "rack". */
  size_t attribute_count;
  const char* capacity; /* "cpus:4", for pieces that need resources. */
  int64_t ttl_ms;       /* How long others wait if this copy disappears without notice; 0: 3,000. */
  /* A piece goes only to a copy whose version is at least that of its earlier owners. */
  uint32_t version;
  uint32_t reserved;
} cluster_work_options;
#define CLUSTER_WORK_OPTIONS_INIT \
  { sizeof(cluster_work_options), {NULL, 0}, NULL, NULL, NULL, 0, NULL, 0, 0, 0 }

/* How much of a kind there is, and where it may run. 0 and NULL select the defaults. */
typedef struct cluster_work_spec {
  size_t size;
  uint32_t count; /* Number of pieces, numbered from 0. */
  uint32_t per_member_max;
  const char* spread_over; /* An attribute. */
  const char* each;        /* "cpus:1": the part of `capacity` that each piece uses. */
  int32_t is_sticky;       /* 1: never moved for balance. */
  int32_t may_overlap;     /* 1: the next owner is ready before the previous one is told to stop. */
  uint32_t members_min;
  uint32_t moves_max;
  int32_t asks_health; /* 1: send CLUSTER_EVENT_PIECE_HEALTH. */
  int32_t reserved;
  int64_t retry_min_ms;
  int64_t retry_max_ms;
  int64_t start_timeout_ms; /* -1: no limit. */
  int64_t health_interval_ms;
  int64_t health_timeout_ms;
} cluster_work_spec;
#define CLUSTER_WORK_SPEC_INIT \
  { sizeof(cluster_work_spec), 1, 0, NULL, NULL, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }

enum {
  CLUSTER_STOP_MOVED = 0,
  CLUSTER_STOP_LEAVING = 1,
  CLUSTER_STOP_WITHDRAWN = 2,
  CLUSTER_STOP_UNHEALTHY = 3,
  CLUSTER_STOP_LOST = 4 /* This copy was disconnected; another may start the piece at any moment.
                           Stop immediately. */
};

typedef struct cluster_piece {
  uint64_t id;    /* Identifies the piece in responses. */
  uint64_t token; /* Grows from owner to owner: storage should refuse older tokens. */
  uint32_t number;
  int32_t reason; /* CLUSTER_EVENT_PIECE_STOP only: CLUSTER_STOP_* */
  const char* kind;
  const char* former; /* The address of the previous owner, or "". */
} cluster_piece;

/* Joins the distribution, without calls between copies. The registry must outlive it. */
CLUSTER_API int32_t cluster_work_open(cluster_registry*, const cluster_work_options*,
                                      cluster_work** out);
/* Joins the distribution, with calls between copies. Close it before the node. Without a `member`
 * the name is the node's address, and without a `space` that of its enrollment is used. */
CLUSTER_API int32_t cluster_node_open_work(cluster_node*, const cluster_work_options*,
                                           cluster_work** out);
/* The pieces of this copy go to others once its lease has ended: call cluster_work_leave first. */
CLUSTER_API void cluster_work_close(cluster_work*);
/* Offers to run pieces of a kind. Each arrives as CLUSTER_EVENT_PIECE_START with `tag`, and later
 * as _STOP. A piece belongs to this copy until it responds with _STOPPED or _FAILED. */
CLUSTER_API int32_t cluster_work_provide(cluster_work*, const char* kind, const cluster_work_spec*,
                                         uint64_t tag);
/* Declares a new amount of work. Yields CLUSTER_EVENT_DONE with the revision. */
CLUSTER_API int32_t cluster_work_declare(cluster_work*, const char* kind, const cluster_work_spec*,
                                         const cluster_call*, uint64_t tag);

enum {
  CLUSTER_PIECE_READY = 0,   /* The piece serves. */
  CLUSTER_PIECE_HEALTHY = 1, /* The response to CLUSTER_EVENT_PIECE_HEALTH. */
  CLUSTER_PIECE_STOPPED = 2, /* Nothing here acts for it any more. */
  CLUSTER_PIECE_FAILED =
      3 /* As _STOPPED, with a reason for people; the piece is started again later. */
};
/* Reports that are repeated or too late have no effect. `why` is used only for _FAILED. */
CLUSTER_API int32_t cluster_work_answer(cluster_work*, uint64_t piece, int32_t answer,
                                        const char* why);

enum {
  CLUSTER_PIECE_WAITING = 0,  /* It has no owner. */
  CLUSTER_PIECE_STARTING = 1, /* Its owner has not reported that it is ready. */
  CLUSTER_PIECE_SERVING = 2,
  CLUSTER_PIECE_STOPPING = 3 /* It serves until it has stopped. */
};

typedef struct cluster_piece_owner {
  uint32_t piece;
  int32_t state; /* CLUSTER_PIECE_WAITING ... */
  int32_t is_self;
  int32_t reserved;
  uint64_t token;
  const char* member;
  const char* address;
} cluster_piece_owner;

typedef struct cluster_work_copy {
  const char* member;
  const char* address;
  int32_t is_self;
  int32_t is_leaving;
  int32_t is_coordinator;
  int32_t reserved;
} cluster_work_copy;

/* Returns the piece to which a key belongs: the same in every copy, version and language. */
CLUSTER_API uint32_t cluster_piece_of(cluster_slice key, uint32_t count);
/* Return the owner of a key's piece or of a piece, as this copy knows it; they never block. The
 * owner's texts are copied to `text`, each with a terminating 0; CLUSTER_E_TOO_LARGE if they do not
 * fit. CLUSTER_E_NOT_FOUND: this copy does not know the number of pieces yet. */
CLUSTER_API int32_t cluster_work_owner(cluster_work*, const char* kind, cluster_slice key,
                                       cluster_piece_owner* owner, char* text, size_t capacity);
CLUSTER_API int32_t cluster_work_owner_of(cluster_work*, const char* kind, uint32_t piece,
                                          cluster_piece_owner* owner, char* text, size_t capacity);
/* Yields CLUSTER_EVENT_OWNERS with all pieces, once they are known, and then with those that
 * changed. The list is empty if only the number of pieces has shrunk. */
CLUSTER_API int32_t cluster_work_watch(cluster_work*, const char* kind, uint64_t tag);
/* Yields CLUSTER_EVENT_COPIES. Its `handle` points to the copies' versions, one uint32_t for each
 * item. The array belongs to the event, as the items do. */
CLUSTER_API int32_t cluster_work_copies(cluster_work*, uint64_t tag);

typedef struct cluster_work_status {
  size_t size;
  int32_t is_known; /* 1: the amount of work has been declared. */
  uint32_t count;
  uint32_t waiting; /* Numbers of pieces in each state. */
  uint32_t starting;
  uint32_t ready;
  uint32_t stopping;
  char why[256]; /* Why most of the waiting pieces wait, possibly truncated; or "". */
} cluster_work_status;
/* Never blocks. Set `status->size` before the call. */
CLUSTER_API int32_t cluster_work_read_status(cluster_work*, const char* kind,
                                             cluster_work_status* status);
/* Gives up all pieces in an orderly way. Yields CLUSTER_EVENT_DONE when none is left here. */
CLUSTER_API int32_t cluster_work_leave(cluster_work*, const cluster_call*, uint64_t tag);

/* ---- Calls between copies; see cluster/calls.hpp ----
 *
 *   cluster_work_serve(work, "greet", 1);        // Respond to each CLUSTER_EVENT_CALL with tag 1.
 *
 *   cluster_request request = CLUSTER_REQUEST_INIT;
 *   request.member = "10.0.0.7:7400";
 *   request.handler = "greet";
 *   request.body = (cluster_slice){"Ada", 3};
 *   cluster_work_call(work, &request, 2);
 *
 * They need a work of cluster_node_open_work; others give CLUSTER_E_UNSUPPORTED. A handler runs at
 * most once for each call. After an error with CLUSTER_NOT_APPLIED it never ran and never will.
 * Incoming and opened calls have ids, which are never 0 and never used again by their work. */

/* Set either `member`, or `kind` and `key`. */
typedef struct cluster_request {
  size_t size;
  const char* member; /* Calls the copy with this name, which may be this one. */
  const char* kind;   /* Calls the owner of the piece of `key`, and follows it if it moves. */
  cluster_slice key;
  const char* handler;
  cluster_slice body; /* Up to 256 MiB, like the response. */
  int64_t timeout_ms; /* For the whole call. 0: 30 seconds, or none for cluster_work_open_call. */
} cluster_request;
#define CLUSTER_REQUEST_INIT \
  { sizeof(cluster_request), NULL, NULL, {NULL, 0}, NULL, {NULL, 0}, 0 }

typedef struct cluster_incoming_call {
  uint64_t id;
  cluster_slice body;
  const char* caller; /* The name of the calling copy. */
  /* In a call to an owner: the key, its piece, and the piece's token. Otherwise empty and 0. */
  cluster_slice key;
  uint64_t token;
  uint32_t piece;
  uint32_t reserved;
  int64_t timeout_ms; /* The time that was left when the call arrived; 0: no limit. */
} cluster_incoming_call;

/* Lets all copies call `handler`. Each call arrives as CLUSTER_EVENT_CALL with `tag`. If the caller
 * cancels, times out or disappears, or this copy loses the piece, CLUSTER_EVENT_CALL_CANCELLED
 * follows with `tag`; it may cross your response. */
CLUSTER_API int32_t cluster_work_serve(cluster_work*, const char* handler, uint64_t tag);
/* End each incoming call with one of these, also a cancelled one: until then it counts against the
 * limits of its caller. Repetitions have no effect. The caller gets `error` with CLUSTER_MAYBE. */
CLUSTER_API int32_t cluster_work_respond(cluster_work*, uint64_t call, cluster_slice response);
CLUSTER_API int32_t cluster_work_fail(cluster_work*, uint64_t call, int32_t error, const char* why);

/* Yields CLUSTER_EVENT_DONE, whose items are the bytes of the response. */
CLUSTER_API int32_t cluster_work_call(cluster_work*, const cluster_request*, uint64_t tag);
/* Ends the calls of cluster_work_call that have this tag with CLUSTER_E_CANCELLED, unless they
 * complete first. */
CLUSTER_API void cluster_work_cancel(cluster_work*, uint64_t tag);

/* Starts a call that has a stream of bytes in each direction, and returns its id. */
CLUSTER_API int32_t cluster_work_open_call(cluster_work*, const cluster_request*, uint64_t* call);
/* Releases an opened call. If it has not ended, it is cancelled, and so are its reads, its writes
 * and the wait for its response. */
CLUSTER_API void cluster_work_close_call(cluster_work*, uint64_t call);
/* The next two take an opened call until it is closed, or an incoming one until you have ended it;
 * then they return CLUSTER_E_CLOSED. A write yields CLUSTER_EVENT_DONE when the other end has room
 * for the data. It fails if the caller has used cluster_work_call. */
CLUSTER_API int32_t cluster_work_write(cluster_work*, uint64_t call, cluster_slice data,
                                       uint64_t tag);
/* Yields CLUSTER_EVENT_DONE, whose items are the next bytes; they need not be those of one write.
 * After the last it has CLUSTER_FLAG_ENDED and no bytes. A stream that is cut short ends with an
 * error instead. */
CLUSTER_API int32_t cluster_work_read(cluster_work*, uint64_t call, uint64_t tag);
/* Tells the handler of an opened call that nothing follows the earlier writes. */
CLUSTER_API int32_t cluster_work_finish(cluster_work*, uint64_t call);
/* Finishes an opened call, and yields its response like cluster_work_call. Call it at most once. A
 * handler that writes waits for your reads. */
CLUSTER_API int32_t cluster_work_response(cluster_work*, uint64_t call, uint64_t tag);

/* ---- A program's own functions on its copies; see cluster/functions.hpp ----
 *
 *   static int32_t greet(void* context, cluster_run* run, const cluster_slice* given, size_t n) {
 *     return cluster_run_return(run, given[0]);
 *   }
 *
 *   cluster_functions_define(functions, "greet", NULL, greet, NULL);
 *   cluster_submission call = CLUSTER_SUBMISSION_INIT;
 *   call.function = "greet";
 *   cluster_argument name = {{"Ada", 3}, 0, 0, 0};
 *   uint64_t future = 0;
 *   cluster_functions_submit(functions, &call, &name, 1, &future);
 *   cluster_value result;
 *   cluster_functions_get(functions, future, -1, &result);
 *   cluster_functions_release(functions, &future, 1);
 *
 * Arguments and results are bytes. A future is a number, which is valid until you release it. */

typedef struct cluster_functions cluster_functions;
typedef struct cluster_run cluster_run; /* A call as its function sees it, until that returns. */

typedef struct cluster_functions_options {
  size_t size;
  int64_t slots;         /* Calls at a time. -1: one for each processor. 0: it only submits. */
  const char* resources; /* What it offers to calls that have `needs`: "gpus:1;mem:4096". */
  uint64_t memory_max;   /* Large values beyond this many bytes go to files. 0: 1 GiB. */
  cluster_queue* queue;  /* For the events of futures. NULL: that of the runtime. */
} cluster_functions_options;
#define CLUSTER_FUNCTIONS_OPTIONS_INIT \
  { sizeof(cluster_functions_options), -1, NULL, 0, NULL }

/* Needs a work of cluster_node_open_work, which stays usable. The two are closed together, by one
 * call of cluster_functions_close or of cluster_work_close. Call cluster_work_leave first. */
CLUSTER_API int32_t cluster_functions_open(cluster_work*, const cluster_functions_options*,
                                           cluster_functions** out);
/* Opens a scheduler without other copies, and so without keys and actors. */
CLUSTER_API int32_t cluster_functions_open_alone(cluster_runtime*, const cluster_functions_options*,
                                                 cluster_functions** out);
/* Ends all futures with CLUSTER_E_CLOSED, cancels the calls that run here, and waits until their
 * functions have returned. The handle stays valid, and refuses further calls. */
CLUSTER_API void cluster_functions_stop(cluster_functions*);
CLUSTER_API void cluster_functions_close(cluster_functions*); /* It stops first. */

/* Runs on a thread of the library, beside other calls. It returns 0, or an error of CLUSTER_E_*
 * that becomes the future's. The arguments are valid until then. */
typedef int32_t (*cluster_function)(void* context, cluster_run*, const cluster_slice* arguments,
                                    size_t count);
/* `types` is any text that describes the encoding of arguments and result, or NULL. A copy with
 * another text counts as not having the function. */
CLUSTER_API int32_t cluster_functions_define(cluster_functions*, const char* name,
                                             const char* types, cluster_function, void* context);

/* Sets the result, and returns 0. Without this call it is empty. */
CLUSTER_API int32_t cluster_run_return(cluster_run*, cluster_slice result);
/* Sets the text of the function's error, and returns `error`. */
CLUSTER_API int32_t cluster_run_fail(cluster_run*, int32_t error, const char* why);
/* Returns 1 when nobody will get the result. A long function should check it and return. */
CLUSTER_API int32_t cluster_run_is_cancelled(cluster_run*);
/* Asks for a CLUSTER_EVENT_CALL_CANCELLED if that happens before the function returns. It replaces
 * an earlier tag. */
CLUSTER_API void cluster_run_watch(cluster_run*, uint64_t tag);
CLUSTER_API void cluster_run_progress(cluster_run*, double fraction);
/* Frees the call's slots while it waits for events of futures; otherwise nested calls deadlock.
 * `resume` ends one `pause`, and the last one blocks until the call has its slots again. */
CLUSTER_API void cluster_run_pause(cluster_run*);
CLUSTER_API void cluster_run_resume(cluster_run*);

typedef struct cluster_actor_type {
  size_t size;
  const char* name;
  const char* types;  /* As for functions. */
  uint32_t count;     /* The number of shards. 0: 64. */
  int32_t is_unsaved; /* 1: the state is only in memory, and has no size limit. */
  /* Runs all calls, so their first argument usually names a method. NULL: the processes do. */
  cluster_function function;
  void* context;
  /* Is called with the last state of an unsaved actor that this copy forgets. It may be NULL. */
  void (*forget)(void* context, cluster_slice state);
} cluster_actor_type;
#define CLUSTER_ACTOR_TYPE_INIT \
  { sizeof(cluster_actor_type), NULL, NULL, 0, 0, NULL, NULL, NULL }
/* Every copy with slots must open a type, and so must each copy that calls its actors. */
CLUSTER_API int32_t cluster_functions_open_actors(cluster_functions*, const cluster_actor_type*);
/* An actor's state is bytes, at first none. They are valid until they are set again. What a call
 * has set before it fails is kept too. */
CLUSTER_API cluster_slice cluster_run_state(cluster_run*);
CLUSTER_API int32_t cluster_run_set_state(cluster_run*, cluster_slice state);

typedef struct cluster_argument {
  cluster_slice value;
  uint64_t future;   /* If it is not 0, the call waits for this future and gets its value. */
  int32_t is_sequel; /* 1: `value` continues that of the previous item. */
  int32_t reserved;
} cluster_argument;

/* See cluster::SubmitOptions. */
typedef struct cluster_submission {
  size_t size;
  const char* function; /* Or with `actor` the name of the type. */
  const char* types;
  const char* label;   /* Replaces the function's name in errors and traces. */
  cluster_slice actor; /* An actor's name, if `data` is not NULL. Only `timeout_ms` applies then. */
  cluster_slice key;
  int64_t timeout_ms;
  int64_t time_limit_ms;
  uint32_t attempts_max; /* 0: 4. */
  uint32_t slots;        /* 0: 1. */
  const char* needs;
  /* The call with which this one ends. NULL: the one that this thread runs, if any. */
  cluster_run* parent;
  int32_t never_waits; /* 1: beside too many unfinished calls it returns CLUSTER_E_OVERLOADED. */
  int32_t reserved;
} cluster_submission;
#define CLUSTER_SUBMISSION_INIT                                                                    \
  {                                                                                                \
    sizeof(cluster_submission), NULL, NULL, NULL, {NULL, 0}, {NULL, 0}, 0, 0, 0, 0, NULL, NULL, 0, \
        0                                                                                          \
  }

/* If `*future` is 0, the library chooses a number and stores it there. Otherwise it is a tag below
 * 2^63, which names the future and gets one CLUSTER_EVENT_DONE. Its items are the result's bytes.
 * A result of more than 64 KiB stays where it is: then the event has CLUSTER_FLAG_MORE, and its
 * size in `a`. */
CLUSTER_API int32_t cluster_functions_submit(cluster_functions*, const cluster_submission*,
                                             const cluster_argument* arguments, size_t count,
                                             uint64_t* future);
/* Keeps the parts as one value, which is sent once to each machine that needs it. `*future` is as
 * above, but no event follows. */
CLUSTER_API int32_t cluster_functions_put(cluster_functions*, const cluster_slice* parts,
                                          size_t count, uint64_t* future);

/* It is valid until its future is released. */
typedef struct cluster_value {
  cluster_slice bytes;
  int32_t descriptor; /* A file with exactly these bytes, which you may map privately, or -1. */
  int32_t is_pending; /* 1: the time has passed, and there is no value yet. */
} cluster_value;
/* Waits for the value, and fetches it. -1 waits forever. Returns the future's error. A function
 * that calls this on its own thread frees its slots meanwhile. */
CLUSTER_API int32_t cluster_functions_get(cluster_functions*, uint64_t future, int64_t timeout_ms,
                                          cluster_value* out);
/* Returns CLUSTER_E_WOULD_DEADLOCK if the future needs that call's own key or actor. Check it
 * before you wait for the event, or on another thread than the function's. */
CLUSTER_API int32_t cluster_functions_check_wait(cluster_functions*, uint64_t future, cluster_run*);
/* Asks for a CLUSTER_EVENT_PROGRESS with the latest progress, at most ten times a second. */
CLUSTER_API int32_t cluster_functions_watch(cluster_functions*, uint64_t future, uint64_t tag);
/* Ends it with CLUSTER_E_CANCELLED unless it is done, and with it the calls that it has submitted
 * and those that have it as an argument. */
CLUSTER_API void cluster_functions_cancel(cluster_functions*, uint64_t future);
/* Cancels it only if its function has not begun, and then returns 1. It waits up to a second for
 * the copy that has the call. */
CLUSTER_API int32_t cluster_functions_withdraw(cluster_functions*, uint64_t future);
/* Returns 1 if the call has gone to a copy that will run it. */
CLUSTER_API int32_t cluster_functions_is_sent(cluster_functions*, uint64_t future);
/* Frees their values. It cancels no call, and their events still arrive. */
CLUSTER_API void cluster_functions_release(cluster_functions*, const uint64_t* futures,
                                           size_t count);

/* Deletes the results of the keys with this prefix. The event's `a` is their number. */
CLUSTER_API int32_t cluster_functions_forget(cluster_functions*, cluster_slice prefix,
                                             uint64_t tag);
/* Works like cluster_log_metrics. */
CLUSTER_API size_t cluster_functions_metrics(cluster_functions*, char* text, size_t capacity);
/* The event's items are the latest calls of all copies, as JSON that Perfetto opens. */
CLUSTER_API int32_t cluster_functions_trace(cluster_functions*, uint64_t tag);

/* For languages whose functions run in worker processes. The library shares the calls out, and
 * talks to each process through a stream socket as in docs/PROTOCOL.md. You start and end them. */
typedef struct cluster_processes_options {
  size_t size;
  const char* function; /* They run the calls of this name. */
  const char* types;
  cluster_queue* queue; /* For CLUSTER_EVENT_PROCESS_*. Calls wait until these are answered. */
  uint64_t tag;
  /* 1: they are on other machines, so they get no descriptors and submit no calls, and none is
   * asked for. */
  int32_t are_remote;
  int32_t reserved;
} cluster_processes_options;
#define CLUSTER_PROCESSES_OPTIONS_INIT \
  { sizeof(cluster_processes_options), NULL, NULL, NULL, 0, 0, 0 }
CLUSTER_API int32_t cluster_functions_use_processes(cluster_functions*,
                                                    const cluster_processes_options*);
/* Takes over the socket. `process` is a number of your choice. A remote one keeps up to
 * `cache_size` bytes of values that its present calls do not need. */
CLUSTER_API int32_t cluster_functions_add_process(cluster_functions*, uint64_t process, int socket,
                                                  uint64_t cache_size);
/* Answers CLUSTER_EVENT_PROCESS_ASKS with bytes for the process. After _ENDS, kill the process and
 * answer with a text that says how it has ended, or with nothing if its call is not to blame. */
CLUSTER_API void cluster_functions_answer(cluster_functions*, uint64_t question,
                                          cluster_slice answer);

/* ---- A scheduler: runs its own tasks on the cluster's agents; see cluster/scheduler.hpp ---- */

typedef struct cluster_scheduler_options {
  size_t size;
  const char* masters; /* At least one; preferably all. */
  const char* name;
  const char* role; /* NULL: "*". */
  /* How long the framework may stay away before its tasks are killed. */
  int64_t failover_timeout_ms;
  const char* framework;       /* Resumes the framework with this id; NULL: a new one. */
  int32_t acknowledges_itself; /* 1: each update is repeated until cluster_scheduler_acknowledge. */
  int32_t reserved;
  const char* token; /* Proves who the program is; NULL: the certificate of the runtime does. */
} cluster_scheduler_options;
#define CLUSTER_SCHEDULER_OPTIONS_INIT \
  { sizeof(cluster_scheduler_options), NULL, NULL, NULL, 0, NULL, 0, 0, NULL }

typedef struct cluster_offer {
  uint64_t id;
  const char* agent;
  const char* hostname;
  const char* resources; /* "cpus:4;mem:8192;ports:[31000-32000]" */
  const char* features;  /* What the agent supports for tasks: "image isolate.pid user" */
} cluster_offer;

/* Set either `arguments` or `shell`. In an array, the `size` of the first task is the distance
 * between two of them. */
typedef struct cluster_task {
  size_t size;
  const char* id; /* 1 to 255 of [A-Za-z0-9._-], never used before. */
  const char* name;
  const char* const* arguments; /* The program and its arguments. */
  size_t argument_count;
  const char* shell; /* A command for /bin/sh -c. */
  const cluster_pair* environment;
  size_t environment_count;
  const char* resources; /* "cpus:1;mem:64" */
  const cluster_pair* labels;
  size_t label_count;
  int64_t kill_grace_ms; /* Time from SIGTERM to SIGKILL; 0: 5,000. */
  /* Image, user, volumes, health checks and more as JSON, with the keys of
   * docs/reference/jobfile.md:
   * "{\"image\": \"alpine:3\", \"user\": \"1000\"}". NULL: none. */
  const char* settings;
  cluster_slice data; /* For the executor that runs the task. */
} cluster_task;
#define CLUSTER_TASK_INIT                                                                         \
  {                                                                                               \
    sizeof(cluster_task), NULL, NULL, NULL, 0, NULL, NULL, 0, NULL, NULL, 0, 0, NULL, { NULL, 0 } \
  }

enum {
  CLUSTER_TASK_STARTING = 0,
  CLUSTER_TASK_RUNNING = 1,
  CLUSTER_TASK_FINISHED = 2, /* Exited with code 0. */
  CLUSTER_TASK_FAILED = 3,
  CLUSTER_TASK_KILLED = 4, /* Ended because it was asked to. */
  CLUSTER_TASK_LOST = 5,   /* Lost with its agent; the result is unknown. */
  CLUSTER_TASK_STAGING = 6,
  CLUSTER_TASK_ERROR = 7, /* Refused before it was launched. */
  CLUSTER_TASK_KILLING = 8,
  CLUSTER_TASK_DROPPED = 9 /* Never launched: launch it again with another id. */
};

typedef struct cluster_task_update {
  const char* task;
  uint64_t sequence;   /* For the acknowledgement; 0: none is needed. */
  int32_t state;       /* CLUSTER_TASK_* */
  int32_t has_ended;   /* 1: no other state follows. */
  int32_t exit_code;   /* -1: it did not exit by itself. */
  int32_t exit_signal; /* 0: it exited, or did not run. */
  const char* reason;  /* One word: "memory_limit" ... */
  const char* message; /* A sentence for a person. */
  const char* agent;
  int64_t at_ms;      /* Milliseconds since 1970. */
  cluster_slice data; /* From the executor that runs the task. */
} cluster_task_update;

/* Bytes between a framework and one of its executors. */
typedef struct cluster_message {
  const char* executor; /* The id of the task that is the executor. */
  cluster_slice data;
} cluster_message;

/* Checks whether `all` has room for `part`, and writes what is left to `rest` as
 * cluster_log_metrics does; `rest` may be NULL. Returns CLUSTER_E_INSUFFICIENT if there is no room.
 */
CLUSTER_API int32_t cluster_resources_take(const char* all, const char* part, char* rest,
                                           size_t capacity);

/* Yields CLUSTER_EVENT_SUBSCRIBED, _DISCONNECTED, _OFFERS, _RESCINDED, _TASK, _MESSAGE and _REFUSED
 * with `tag` until it is stopped. */
CLUSTER_API int32_t cluster_scheduler_open(cluster_runtime*, const cluster_scheduler_options*,
                                           uint64_t tag, cluster_scheduler** out);
/* Disconnects if it was not stopped: its tasks keep running for `failover_timeout_ms`. */
CLUSTER_API void cluster_scheduler_close(cluster_scheduler*);
/* Launches tasks on offers of one agent. The rest of the offers is returned, and not offered again
 * for `refuse_ms`. Without tasks the offers are declined. Failed launches are reported as updates.
 */
CLUSTER_API int32_t cluster_scheduler_accept(cluster_scheduler*, const uint64_t* offers,
                                             size_t offer_count, const cluster_task* tasks,
                                             size_t task_count, int64_t refuse_ms);
CLUSTER_API int32_t cluster_scheduler_kill(cluster_scheduler*, const char* task);
/* Requests the state of these tasks, or of all open ones; the responses are updates. */
CLUSTER_API int32_t cluster_scheduler_reconcile(cluster_scheduler*, const char* const* tasks,
                                                size_t task_count);
CLUSTER_API int32_t cluster_scheduler_acknowledge(cluster_scheduler*, const char* task,
                                                  uint64_t sequence);
/* Sends bytes to one of the framework's executors, which gets them at most once. */
CLUSTER_API int32_t cluster_scheduler_send(cluster_scheduler*, const char* executor,
                                           cluster_slice message);
/* 0: stops offers. 1: resumes them, including those of refused agents. */
CLUSTER_API int32_t cluster_scheduler_want_offers(cluster_scheduler*, int32_t wants);
/* Yields CLUSTER_EVENT_DONE with a text that says why the last allocation offered nothing. */
CLUSTER_API int32_t cluster_scheduler_explain(cluster_scheduler*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE; then close the scheduler. With `kill_tasks` its tasks are killed and
 * the framework is removed; otherwise they keep running for `failover_timeout_ms`. */
CLUSTER_API int32_t cluster_scheduler_stop(cluster_scheduler*, int32_t kill_tasks, uint64_t tag);

/* ---- An executor: a program that runs several tasks of a framework; see cluster/executor.hpp ----
 *
 * The framework launches the program as a task with the setting `is_executor`, and then tasks with
 * the setting `executor`, which is the id of that task. */

typedef struct cluster_task_status {
  size_t size;
  const char* task;
  int32_t state;       /* CLUSTER_TASK_*, but not _STAGING */
  int32_t health;      /* 0: not known, 1: it is not healthy, 2: it is. */
  const char* reason;  /* One word; may be NULL. */
  const char* message; /* A sentence for a person; may be NULL. */
  cluster_slice data;  /* For the framework; up to 960 KiB. */
} cluster_task_status;
#define CLUSTER_TASK_STATUS_INIT                                     \
  {                                                                  \
    sizeof(cluster_task_status), NULL, 0, 0, NULL, NULL, { NULL, 0 } \
  }

/* Connects this program to its agent, as the program's environment says. Yields
 * CLUSTER_EVENT_TASK_LAUNCH, _TASK_KILL, _MESSAGE and _SHUTDOWN with `tag`. */
CLUSTER_API int32_t cluster_executor_open(cluster_runtime*, uint64_t tag, cluster_executor** out);
CLUSTER_API void cluster_executor_close(cluster_executor*);
/* Reports a task's new status to the framework. */
CLUSTER_API int32_t cluster_executor_update(cluster_executor*, const cluster_task_status*);
/* Sends bytes to the framework, which gets them at most once. */
CLUSTER_API int32_t cluster_executor_send(cluster_executor*, cluster_slice message);
/* Yields CLUSTER_EVENT_DONE when the agent has stored all earlier updates. */
CLUSTER_API int32_t cluster_executor_flush(cluster_executor*, uint64_t tag);
/* Yields CLUSTER_EVENT_DONE when the program is to exit: it was told to end, and the agent has
 * stored the ends of all its tasks; or there is no agent any more, which is an error. */
CLUSTER_API int32_t cluster_executor_wait(cluster_executor*, uint64_t tag);

/* Runs a task on the node's own agent for the host itself; no master knows it. Yields
 * CLUSTER_EVENT_TASK with each update, or with an error if the task was refused. With
 * `ends_with_node` the task is killed within half a second of the node's end; otherwise it keeps
 * running. */
CLUSTER_API int32_t cluster_node_launch(cluster_node*, const cluster_task*, int32_t ends_with_node,
                                        uint64_t tag);
/* Sends SIGTERM, and SIGKILL after `grace_ms`; -1: the task's own time. */
CLUSTER_API int32_t cluster_node_kill(cluster_node*, const char* task, int64_t grace_ms);

/* ---- A simulation: programs on machines with seeded faults; see cluster/testing.hpp ----
 *
 *   cluster_sim_options how = CLUSTER_SIM_OPTIONS_INIT;
 *   cluster_sim_set_all_faults(&how);
 *   how.seed = 17;
 *   cluster_sim_open(&how, queue, &sim);
 *   for (uint32_t i = 0; i < 3; ++i) cluster_sim_start(sim, i, 1);
 *   while (cluster_sim_now(sim, CLUSTER_SIM_WORLD) < end && cluster_sim_run(sim, 1000000) == 0) {
 *     ...                     Take the events: first those of `queue`, then those of the copies.
 *   }
 *   if (cluster_sim_run(sim, 0) != 0) ...                                    cluster_sim_report
 *
 * Time passes only in cluster_sim_run, and only while no event waits, so the host's code takes no
 * simulated time. Use the whole simulation on one thread, and never block on it: take events with a
 * timeout of 0. Respond to CLUSTER_EVENT_SNAPSHOT before time passes. Times are in microseconds.
 *
 * A node takes the `secret` and `peers` of an enrollment, and its open returns at once. All peers
 * vote, however many they are; one without a `listen` host takes the peer at its machine's index.
 * Not simulated: TLS and the check of the secret, the CA, copies that only work, and agents. */

typedef struct cluster_sim cluster_sim;

/* `..._every_ms` is the mean time between two faults; 0: never. See cluster::testing::Faults. */
typedef struct cluster_sim_options {
  size_t size;
  uint64_t seed;
  uint32_t nodes;
  int32_t is_mixed; /* 1: each seed enables only some of the faults, at rates up to these. */
  int64_t crash_every_ms;
  int64_t partition_every_ms;
  int64_t pause_every_ms;
  int64_t disk_stall_every_ms;
  int64_t disk_failure_every_ms;
  int64_t delay_max_us;
  uint32_t loss_permille;
  uint32_t duplicate_permille;
  uint32_t slow_permille;
  uint32_t clock_drift_permille;
} cluster_sim_options;
#define CLUSTER_SIM_OPTIONS_INIT \
  { sizeof(cluster_sim_options), 1, 3, 0, 0, 0, 0, 0, 0, 500, 0, 0, 0, 0 }

CLUSTER_API void cluster_sim_set_all_faults(cluster_sim_options*);
CLUSTER_API int32_t cluster_sim_open(const cluster_sim_options*, cluster_queue*, cluster_sim** out);
/* Close everything that was opened on its runtimes, and the runtimes, first. */
CLUSTER_API void cluster_sim_close(cluster_sim*);

/* Runs a copy of the program on a node, numbered from 0. Yields CLUSTER_EVENT_COPY_START now and
 * after each crash, and CLUSTER_EVENT_COPY_END with each crash, all with `tag`. */
CLUSTER_API int32_t cluster_sim_start(cluster_sim*, uint32_t node, uint64_t tag);
/* Opens the runtime of the node's current copy, with its own queue. Logs, registries, work and
 * nodes are opened on it as usual. After a crash it yields nothing more, and calls on it, including
 * closing, have no effect on others. */
CLUSTER_API int32_t cluster_sim_runtime(cluster_sim*, uint32_t node, cluster_queue*,
                                        cluster_runtime** out);
/* Yields CLUSTER_EVENT_DONE in the simulation's queue after this time on the node's clock; a: the
 * node. It is delayed while the copy is paused, and never arrives after a crash. */
CLUSTER_API int32_t cluster_sim_after(cluster_sim*, uint32_t node, int64_t wait_us, uint64_t tag);
/* Lets time pass until an event waits in any of the queues, or until the limit. CLUSTER_E_FAILED:
 * the run has failed, and cluster_error_text says how. */
CLUSTER_API int32_t cluster_sim_run(cluster_sim*, int64_t limit_us);
/* Returns the time of the node's clock, or of the global clock for CLUSTER_SIM_WORLD. */
#define CLUSTER_SIM_WORLD UINT32_MAX
CLUSTER_API int64_t cluster_sim_now(cluster_sim*, uint32_t node);

enum {
  CLUSTER_SIM_CRASH = 0,
  CLUSTER_SIM_RESTART = 1,
  CLUSTER_SIM_EXIT = 2,  /* Ends the program like a crash; it starts again after half a second. */
  CLUSTER_SIM_PAUSE = 3, /* Pauses it for `value` microseconds. */
  CLUSTER_SIM_ISOLATE = 4,
  CLUSTER_SIM_CUT = 5,        /* Node `value` receives nothing from it. */
  CLUSTER_SIM_HEAL = 6,       /* All nodes can reach each other. */
  CLUSTER_SIM_END_FAULTS = 7, /* Ends all faults and repairs what has failed. */
  CLUSTER_SIM_FAIL_SYNCS = 8, /* Its disk fails; `value` 0 ends that. */
  CLUSTER_SIM_STALL_DISK = 9, /* Stalls for `value` microseconds. */
  CLUSTER_SIM_WIPE_DISK = 10  /* The node must be down. */
};
CLUSTER_API int32_t cluster_sim_act(cluster_sim*, int32_t act, uint32_t node, uint64_t value);

/* Returns a random number from a sequence of the seed. */
CLUSTER_API uint64_t cluster_sim_random(cluster_sim*);
/* Adds a line to the trace, for the node or for the world. */
CLUSTER_API void cluster_sim_note(cluster_sim*, uint32_t node, const char* line);
/* Marks the run as failed; only the first failure counts. */
CLUSTER_API void cluster_sim_fail(cluster_sim*, const char* what);
/* Returns the failure, the seed and the trace as text, which is copied as by cluster_log_metrics.
 */
CLUSTER_API size_t cluster_sim_report(cluster_sim*, char* to, size_t capacity);
/* Returns a digest of the run; equal for equal runs. */
CLUSTER_API uint64_t cluster_sim_digest(cluster_sim*);

/* ---- The allocator: fair sharing of resources, without a cluster ----
 *
 * It decides who gets which resources, by weighted dominant-resource fairness within the guarantees
 * and limits of roles; cluster/allocator.hpp has the rules. It needs no runtime, and every call
 * completes at once. Only one thread may use an allocator at a time. Returned rows are valid until
 * it returns rows again, and likewise texts. Resources are texts such as "cpus:4;mem:8192". Times
 * are milliseconds on a clock of your choice. Unknown ids are ignored. */

typedef struct cluster_allocator cluster_allocator;

typedef struct cluster_allocator_options {
  size_t size;
  const char* offer_min; /* An offer reaches this amount in at least one resource. NULL: any. */
} cluster_allocator_options;
#define CLUSTER_ALLOCATOR_OPTIONS_INIT \
  { sizeof(cluster_allocator_options), NULL }

typedef struct cluster_amount {
  const char* name;
  double value;
} cluster_amount;

/* Resources of one agent that a framework wants or holds. */
typedef struct cluster_claim {
  size_t size;
  const char* framework;
  const char* agent;
  const char* resources;
  const char* role;     /* NULL: the framework's own. */
  int32_t is_evictable; /* 1: it may use what other roles are guaranteed. */
  int32_t reserved;
} cluster_claim;
#define CLUSTER_CLAIM_INIT \
  { sizeof(cluster_claim), NULL, NULL, NULL, NULL, 0, 0 }

typedef struct cluster_rows {
  const void* items;
  size_t item_count;
  size_t item_size;
} cluster_rows;

typedef struct cluster_allocation {
  const char* framework;
  const char* agent;
  const char* resources;
} cluster_allocation;

typedef struct cluster_role_use {
  const char* role;
  const char* used;
  double share; /* The dominant share, 0 to 1, unweighted. */
} cluster_role_use;

CLUSTER_API int32_t cluster_allocator_open(const cluster_allocator_options*,
                                           cluster_allocator** out);
CLUSTER_API void cluster_allocator_close(cluster_allocator*);
/* A role's weight is 1 until it is set. */
CLUSTER_API int32_t cluster_allocator_set_weight(cluster_allocator*, const char* role,
                                                 double weight);
/* A resource that `limit` does not list has no limit. */
CLUSTER_API int32_t cluster_allocator_set_quota(cluster_allocator*, const char* role,
                                                const cluster_amount* guarantee,
                                                size_t guarantee_count, const cluster_amount* limit,
                                                size_t limit_count);
/* Adds an agent, or replaces a known one. Then charge what its tasks already hold. */
CLUSTER_API int32_t cluster_allocator_add_agent(cluster_allocator*, const char* agent,
                                                const char* total);
CLUSTER_API int32_t cluster_allocator_remove_agent(cluster_allocator*, const char* agent);
/* Nothing of an inactive agent is offered or claimed. */
CLUSTER_API int32_t cluster_allocator_set_agent_active(cluster_allocator*, const char* agent,
                                                       int32_t active);
/* A kept agent can be claimed, but is not offered. */
CLUSTER_API int32_t cluster_allocator_set_kept(cluster_allocator*, const char* agent,
                                               int32_t is_kept);
/* Offers the agent only within this role. "": to nobody. NULL: to everybody. */
CLUSTER_API int32_t cluster_allocator_set_offered_to(cluster_allocator*, const char* agent,
                                                     const char* role);
/* Adds a framework, or moves a known one to the role. */
CLUSTER_API int32_t cluster_allocator_add_framework(cluster_allocator*, const char* framework,
                                                    const char* role);
/* Its resources stay in use until they are recovered. */
CLUSTER_API int32_t cluster_allocator_remove_framework(cluster_allocator*, const char* framework);
/* An inactive framework keeps what it holds, gets no offers and loses its filters. */
CLUSTER_API int32_t cluster_allocator_set_framework_active(cluster_allocator*,
                                                           const char* framework, int32_t active);
/* Makes no offers to the framework until it is revived, which also drops its filters. */
CLUSTER_API int32_t cluster_allocator_suppress(cluster_allocator*, const char* framework);
CLUSTER_API int32_t cluster_allocator_revive(cluster_allocator*, const char* framework);
/* Bounds what the framework is offered of one agent. NULL: no bound. */
CLUSTER_API int32_t cluster_allocator_set_offer_size(cluster_allocator*, const char* framework,
                                                     const char* least, const char* most);
/* Returns the offers that are due, as cluster_allocation. They count as used until recovered. */
CLUSTER_API int32_t cluster_allocator_allocate(cluster_allocator*, int64_t now_ms,
                                               cluster_rows* out);
/* Returns when the next filter ends, or INT64_MAX. Allocate again then. */
CLUSTER_API int32_t cluster_allocator_deadline(cluster_allocator*, int64_t* out);
/* Takes resources without an offer, or only checks that. CLUSTER_E_INSUFFICIENT means a refusal,
 * with the reason as the error's text; `is_of_agent`, which may be NULL, is then 1 if another agent
 * may do. */
CLUSTER_API int32_t cluster_allocator_claim(cluster_allocator*, const cluster_claim*,
                                            int32_t is_dry_run, int32_t* is_of_agent);
/* Records resources that a framework already holds. */
CLUSTER_API int32_t cluster_allocator_charge(cluster_allocator*, const cluster_claim*);
/* Returns resources. They are not offered to this framework before `refuse_until_ms`; 0: at once.
 */
CLUSTER_API int32_t cluster_allocator_recover(cluster_allocator*, const cluster_claim*,
                                              int64_t refuse_until_ms);
/* Returns the agents whose free resources have changed since the last call, as cluster_allocation
 * without a framework. */
CLUSTER_API int32_t cluster_allocator_take_changed_rooms(cluster_allocator*, cluster_rows* out);
/* For preemption: whether `more` is within the unused guarantee of `role`, whether `role` keeps its
 * guarantee without `less`, and whether its share puts it before the other role. */
CLUSTER_API int32_t cluster_allocator_is_guaranteed(cluster_allocator*, const char* role,
                                                    const char* more, const char* against,
                                                    int32_t* out);
CLUSTER_API int32_t cluster_allocator_can_spare(cluster_allocator*, const char* role,
                                                const char* less, const char* to, int32_t* out);
CLUSTER_API int32_t cluster_allocator_goes_before(cluster_allocator*, const char* role,
                                                  const char* other, int32_t* out);
/* Says why the framework was offered nothing the last time. */
CLUSTER_API int32_t cluster_allocator_explain(cluster_allocator*, const char* framework,
                                              const char** out);
/* Return what is free on an agent, and what a framework holds on all agents. */
CLUSTER_API int32_t cluster_allocator_available(cluster_allocator*, const char* agent,
                                                const char** out);
CLUSTER_API int32_t cluster_allocator_allocated(cluster_allocator*, const char* framework,
                                                const char** out);
CLUSTER_API int32_t cluster_allocator_dominant_share(cluster_allocator*, const char* framework,
                                                     double* out);
/* Returns a cluster_role_use for each role that uses something, or has a weight or a quota. */
CLUSTER_API int32_t cluster_allocator_role_uses(cluster_allocator*, cluster_rows* out);
/* Returns the metrics in Prometheus' text format. */
CLUSTER_API int32_t cluster_allocator_metrics(cluster_allocator*, const char** out);

#ifdef __cplusplus
}
#endif
