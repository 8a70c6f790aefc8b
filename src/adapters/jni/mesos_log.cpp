// org.apache.mesos.Log: a log that several processes share.
//
// In Java, ranges include their last position; in cluster/log.hpp they do not.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "adapters/jni/jvm.hpp"
#include "adapters/jni/replica.hpp"
#include "adapters/jni/values.hpp"
#include "adapters/jni/zookeeper_place.hpp"

using namespace cluster;
using namespace cluster::jni;

namespace {

constexpr char log_field[] = "__log";
constexpr char reader_field[] = "__reader";
constexpr char writer_field[] = "__writer";
constexpr char operation_failed[] = "org.apache.mesos.Log$OperationFailedException";
constexpr char writer_failed[] = "org.apache.mesos.Log$WriterFailedException";
constexpr std::size_t read_size = 8 << 20;

// Java destroys a log and its readers and writers in any order, so they share the replica.
using SharedReplica = std::shared_ptr<Replica>;

struct JavaWriter {
  SharedReplica replica;
  std::optional<Log::Writer> writer{};
  std::string problem{};  // Why there is no writer.
};

// Calls `use` with the log once it is open. Everything together takes at most the given time.
template <class Use>
auto use_log(JNIEnv* env, Replica& replica, jlong timeout, jobject unit, Use use)
    -> decltype(use(replica.log(), CallOptions())) {
  const auto begin = std::chrono::steady_clock::now();
  const auto limit = to_milliseconds(env, timeout, unit);
  if (env->ExceptionCheck()) return Error{Errc::invalid_argument, "there is no time limit"};
  if (auto opened = replica.wait_until_open(limit); !opened) return std::move(opened).error();
  const auto used = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - begin);
  return use(replica.log(), {.timeout = std::max(limit - used, std::chrono::milliseconds(1))});
}

void throw_error(JNIEnv* env, const Error& error, const char* exception) {
  const bool is_late = error.code == Errc::timed_out || error.code == Errc::no_leader;
  throw_new(env, is_late ? "java.util.concurrent.TimeoutException" : exception, error.message());
}

Position from_position(JNIEnv* env, jobject position) {
  return Position(static_cast<std::uint64_t>(long_field(env, position, "value")));
}

jobject to_position(JNIEnv* env, Position position) {
  jclass type = find_class(env, "org.apache.mesos.Log$Position");
  if (type == nullptr) return nullptr;
  return env->NewObject(type, env->GetMethodID(type, "<init>", "(J)V"),
                        static_cast<jlong>(position.value()));
}

jobject to_list(JNIEnv* env, const std::vector<Entry>& entries) {
  jobject list = new_list(env);
  jclass type = find_class(env, "org.apache.mesos.Log$Entry");
  if (type == nullptr) return nullptr;
  const jmethodID make = env->GetMethodID(type, "<init>", "(Lorg/apache/mesos/Log$Position;[B)V");
  for (const Entry& entry : entries) {
    const LocalFrame frame(env, 8);
    jobject position = to_position(env, entry.position);
    jbyteArray data = to_array(env, entry.data.view());
    if (env->ExceptionCheck()) return nullptr;
    add(env, list, env->NewObject(type, make, position, data));
  }
  return list;
}

// The last position; that of the next entry if there is none.
Position last_of(const LogRange& range) {
  return range.first < range.end ? Position(range.end.value() - 1) : range.first;
}

Result<std::vector<Entry>> read(Log& log, Position from, Position to, const CallOptions& options) {
  const LogRange range = log.range();
  if (to > last_of(range)) {
    return Error{Errc::invalid_argument, "the log ends at position " +
                                             std::to_string(last_of(range).value()) + ", before " +
                                             std::to_string(to.value())};
  }
  std::vector<Entry> entries;
  const Position end = std::min(to.next(), range.end);
  while (from < end) {
    auto some = log.read(from, end, read_size, options).get();
    if (!some) return some;
    if (some->empty()) break;
    from = some->back().position.next();
    std::move(some->begin(), some->end(), std::back_inserter(entries));
  }
  return entries;
}

// Readers in this process see the entry when this returns, as in Mesos.
Result<Position> append(Log& log, Log::Writer& writer, std::string data,
                        const CallOptions& options) {
  auto position = writer.append(Bytes(std::move(data)), options).get();
  if (!position || *position < log.range().end) return position;
  if (auto range = log.catch_up(options).get(); !range) return std::move(range).error();
  return position;
}

// Entries may only be removed by the current writer.
Result<Position> truncate(Log& log, const Log::Writer& writer, Position to,
                          const CallOptions& options) {
  auto current = log.current_writer();
  if (!current) return std::move(current).error();
  if (current->term() != writer.term()) return Error{Errc::fenced, "another writer has taken over"};
  if (auto truncated = log.truncate(to, options).get(); !truncated) return truncated;
  auto range = log.catch_up(options).get();
  if (!range) return std::move(range).error();
  return last_of(*range);
}

// Returns nothing, and leaves an exception pending, if there is one or the reader has no log.
SharedReplica replica_of(JNIEnv* env, jobject reader) {
  const auto* replica = native<SharedReplica>(env, reader, reader_field);
  if (replica != nullptr) return *replica;
  throw_new(env, "java.lang.IllegalStateException", "the reader has no log");
  return nullptr;
}

// Returns a position of the local replica as soon as it is open.
jobject position_of(JNIEnv* env, jobject self, Position (*choose)(const LogRange&)) {
  return guarded(env, [&]() -> jobject {
    const SharedReplica replica = replica_of(env, self);
    if (!replica) return nullptr;
    if (auto opened = replica->wait_until_open(time_max); !opened) {
      throw_new(env, "java.lang.IllegalStateException", opened.error().message());
      return nullptr;
    }
    return to_position(env, choose(replica->log().range()));
  });
}

void begin_log(JNIEnv* env, jobject self, const ReplicaOptions& options) {
  if (env->ExceptionCheck()) return;
  auto replica = Replica::start(options);
  if (!replica) {
    return throw_new(env, "java.lang.IllegalArgumentException", replica.error().message());
  }
  set_pointer(env, self, log_field, new SharedReplica(*std::move(replica)));
}

}  // namespace

#define LOG(type, method) extern "C" JNIEXPORT type JNICALL Java_org_apache_mesos_Log_##method
#define READER(type, method) LOG(type, 00024Reader_##method)
#define WRITER(type, method) LOG(type, 00024Writer_##method)

// The strings are addresses as libprocess writes them: "log-replica(1)@10.0.0.1:5050".
LOG(void, initialize__ILjava_lang_String_2Ljava_util_Set_2)
(JNIEnv* env, jobject self, jint quorum, jstring path, jobject addresses) {
  guarded(env, [&] {
    ReplicaOptions options{.quorum = quorum, .folder = from_string(env, path)};
    for (const auto& text : from_strings(env, addresses)) {
      auto endpoint = parse_endpoint(std::string_view(text).substr(text.find('@') + 1));
      if (!endpoint) {
        return throw_new(env, "java.lang.IllegalArgumentException",
                         "'" + text + "' is no replica's address: " + endpoint.error().context);
      }
      options.replicas.push_back(*std::move(endpoint));
    }
    begin_log(env, self, options);
  });
}

LOG(void,
    initialize__ILjava_lang_String_2Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2)
(JNIEnv* env, jobject self, jint quorum, jstring path, jstring servers, jlong timeout, jobject unit,
 jstring node) {
  guarded(env, [&] {
    begin_log(env, self,
              {.quorum = quorum,
               .folder = from_string(env, path),
               .place = zookeeper_place(env, servers, node),
               .zookeeper_timeout = to_milliseconds(env, timeout, unit)});
  });
}

LOG(void,
    initialize__ILjava_lang_String_2Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2Ljava_lang_String_2_3B)
(JNIEnv* env, jobject self, jint quorum, jstring path, jstring servers, jlong timeout, jobject unit,
 jstring node, jstring scheme, jbyteArray credentials) {
  guarded(env, [&] {
    begin_log(env, self,
              {.quorum = quorum,
               .folder = from_string(env, path),
               .place = zookeeper_place(env, servers, node, scheme, credentials),
               .zookeeper_timeout = to_milliseconds(env, timeout, unit)});
  });
}

LOG(void, finalize__)(JNIEnv* env, jobject self) {
  auto* replica = native<SharedReplica>(env, self, log_field);
  if (replica == nullptr) return;  // The constructor has thrown.
  (*replica)->stop();
  delete replica;
  set_pointer(env, self, log_field, nullptr);
}

READER(void, initialize__Lorg_apache_mesos_Log_2)(JNIEnv* env, jobject self, jobject log) {
  const auto* replica = native<SharedReplica>(env, log, log_field);
  if (replica != nullptr) set_pointer(env, self, reader_field, new SharedReplica(*replica));
}

READER(void, finalize__)(JNIEnv* env, jobject self) {
  delete native<SharedReplica>(env, self, reader_field);
  set_pointer(env, self, reader_field, nullptr);
}

READER(
    jobject,
    read__Lorg_apache_mesos_Log_00024Position_2Lorg_apache_mesos_Log_00024Position_2JLjava_util_concurrent_TimeUnit_2)
(JNIEnv* env, jobject self, jobject from, jobject to, jlong timeout, jobject unit) {
  return guarded(env, [&]() -> jobject {
    const Position first = from_position(env, from);
    const Position last = from_position(env, to);
    const SharedReplica replica = replica_of(env, self);
    if (!replica) return nullptr;
    auto entries = use_log(env, *replica, timeout, unit, [&](Log& log, const CallOptions& options) {
      return read(log, first, last, options);
    });
    if (entries) return to_list(env, *entries);
    throw_error(env, entries.error(), operation_failed);
    return nullptr;
  });
}

READER(jobject, beginning__)(JNIEnv* env, jobject self) {
  return position_of(env, self, [](const LogRange& range) { return range.first; });
}

READER(jobject, ending__)(JNIEnv* env, jobject self) { return position_of(env, self, last_of); }

READER(jobject, catchup__JLjava_util_concurrent_TimeUnit_2)
(JNIEnv* env, jobject self, jlong timeout, jobject unit) {
  return guarded(env, [&]() -> jobject {
    const SharedReplica replica = replica_of(env, self);
    if (!replica) return nullptr;
    auto range = use_log(env, *replica, timeout, unit, [](Log& log, const CallOptions& options) {
      return log.catch_up(options).get();
    });
    if (range) return to_position(env, last_of(*range));
    throw_error(env, range.error(), operation_failed);
    return nullptr;
  });
}

// As in Mesos, a writer that could not start exists, and its methods fail.
WRITER(void, initialize__Lorg_apache_mesos_Log_2JLjava_util_concurrent_TimeUnit_2I)
(JNIEnv* env, jobject self, jobject log, jlong timeout, jobject unit, jint retries) {
  guarded(env, [&] {
    const auto* replica = native<SharedReplica>(env, log, log_field);
    if (replica == nullptr) return;
    auto writer = std::make_unique<JavaWriter>(JavaWriter{.replica = *replica});
    for (jint attempt = 0; attempt < std::max(retries, 1) && !writer->writer; ++attempt) {
      auto started =
          use_log(env, **replica, timeout, unit, [](Log& opened, const CallOptions& options) {
            return opened.start_writer(options).get();
          });
      if (started) {
        writer->writer.emplace(*std::move(started));
      } else {
        writer->problem = "it was not started: " + started.error().message();
      }
    }
    set_pointer(env, self, writer_field, writer.release());
  });
}

WRITER(void, finalize__)(JNIEnv* env, jobject self) {
  delete native<JavaWriter>(env, self, writer_field);
  set_pointer(env, self, writer_field, nullptr);
}

namespace {

// Runs a change of the log, and returns the position that it yields.
template <class Change>
jobject write(JNIEnv* env, jobject self, jlong timeout, jobject unit, Change change) {
  return guarded(env, [&]() -> jobject {
    auto* writer = native<JavaWriter>(env, self, writer_field);
    if (writer == nullptr || !writer->writer) {
      throw_new(env, writer_failed, writer == nullptr ? "it has no log" : writer->problem);
      return nullptr;
    }
    auto position =
        use_log(env, *writer->replica, timeout, unit, [&](Log& log, const CallOptions& options) {
          return change(log, *writer->writer, options);
        });
    if (position) return to_position(env, *position);
    throw_error(env, position.error(), writer_failed);
    return nullptr;
  });
}

}  // namespace

WRITER(jobject, append___3BJLjava_util_concurrent_TimeUnit_2)
(JNIEnv* env, jobject self, jbyteArray data, jlong timeout, jobject unit) {
  std::string bytes = from_array(env, data);
  return write(env, self, timeout, unit,
               [&](Log& log, Log::Writer& writer, const CallOptions& options) {
                 return append(log, writer, std::move(bytes), options);
               });
}

WRITER(jobject, truncate__Lorg_apache_mesos_Log_00024Position_2JLjava_util_concurrent_TimeUnit_2)
(JNIEnv* env, jobject self, jobject to, jlong timeout, jobject unit) {
  const Position position = from_position(env, to);
  return write(env, self, timeout, unit,
               [&](Log& log, Log::Writer& writer, const CallOptions& options) {
                 return truncate(log, writer, position, options);
               });
}
