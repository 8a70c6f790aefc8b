// The routes that follow a container: logs, attach, wait and stats.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "adapters/docker/common/attached_streams.hpp"
#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/output_stream.hpp"
#include "adapters/docker/engine/routes.hpp"

namespace cluster::docker {
namespace {

struct LogCopy {
  LogsOptions options{};
  WallTime until{};
  bool has_line_frames = false;  // Clients of /logs expect one line in each frame.
};

// Like Docker's rotated logs, the output may lack its beginning. It must have no hole, so
// `has_data` tells for each stream whether it has begun, also in an earlier run.
Result<void> copy_task_log(const Client& client, const std::string& task, LogCopy copy,
                           std::array<bool, 2>& has_data, OutputStream& out) {
  const bool shows_times = copy.options.timestamps;
  copy.options.timestamps = shows_times || copy.until != WallTime();
  std::array<bool, 2> is_within_line{};
  const bool needs_start = copy.options.lossless && copy.options.since == WallTime();
  Result<void> result;
  for (auto logs = client.task_api().logs(task, copy.options);;) {
    const auto next = logs.next().get();
    if (!next && (needs_start || next.error().code != Errc::truncated)) return next.error();
    if (!next || !*next) return result;
    const LogEvent& event = **next;
    has_data[event.standard_error ? 1 : 0] |= !event.data.empty();
    if (event.is_gap && (needs_start || has_data[event.standard_error ? 1 : 0])) {
      result = Error{Errc::truncated, event.message};
      if (copy.options.lossless) return result;
    }
    if (event.is_gap && !copy.options.lossless && copy.options.standard_error)
      out.write(true, "Warning: " + event.message + "\n");
    if (copy.until != WallTime() && event.at > copy.until) {
      if (copy.options.follow) return result;
      continue;
    }
    for (std::string_view rest = event.data.view(); !rest.empty();) {
      const std::size_t end = copy.has_line_frames ? rest.find('\n') : rest.npos;
      std::string line(rest.substr(0, end == rest.npos ? end : end + 1));
      rest.remove_prefix(line.size());
      const bool continues =
          std::exchange(is_within_line[event.standard_error ? 1 : 0], end == rest.npos);
      if (shows_times && !continues) line.insert(0, time_text(event.at) + " ");
      if (!out.write(event.standard_error, line)) return {};
    }
  }
}

Result<std::uint32_t> count_last_lines(const Client& client, const std::string& task,
                                       LogsOptions options) {
  options.follow = false;
  std::uint32_t lines = 0;
  for (auto logs = client.task_api().logs(task, options); lines < options.tail;) {
    const auto next = logs.next().get();
    if (!next) return next.error();
    if (!*next) return lines;
    lines += static_cast<std::uint32_t>(std::ranges::count((*next)->data.view(), '\n'));
  }
  return *options.tail;
}

// Returns the part of `tail` that each run contributes.
std::vector<std::optional<std::uint32_t>> tails_of_runs(const Client& client,
                                                        const std::vector<std::string>& tasks,
                                                        LogsOptions options) {
  std::vector<std::optional<std::uint32_t>> tails(tasks.size(), options.tail);
  for (std::size_t i = tasks.size(); options.tail && i-- > 1;) {
    // Nothing is read before a run whose output is incomplete.
    const auto lines = count_last_lines(client, tasks[i], options);
    options.tail = lines ? *options.tail - *lines : 0;
    tails[i - 1] = options.tail;
  }
  return tails;
}

void copy_container_log(const Client& client, const Container& container, const LogCopy& copy,
                        OutputStream& out) {
  const auto tails = tails_of_runs(client, container.tasks, copy.options);
  std::array<bool, 2> has_data{};
  Result<void> result;
  for (std::size_t i = 0; i < tails.size(); ++i) {
    const bool is_latest = i + 1 == tails.size();
    if (!is_latest && tails[i] == 0U) continue;
    LogCopy part = copy;
    part.options.tail = tails[i];
    part.options.follow = copy.options.follow && is_latest && container.is_running();
    const auto copied = copy_task_log(client, container.tasks[i], part, has_data, out);
    if (copied) continue;
    const Errc code = copied.error().code;
    if (code == Errc::cancelled) return;
    // The oldest runs expire, after which the masters no longer know whose they were.
    if (is_latest || (code != Errc::not_found && code != Errc::permission)) result = copied;
  }
  if (!result) out.fail(result.error().context);
}

Result<Reply> get_container_logs(Request& request, const Container& container) {
  auto options = parse_log_query(request.query, wall_now());
  if (!options) return options.error();
  const auto until = parse_time(query_text(request.query, "until"), wall_now());
  if (!until) return until.error();
  if (auto allowed = request.exchange.require(Right::output); !allowed) return allowed.error();
  if (*until != WallTime() && *until <= wall_now()) options->follow = false;
  OutputStream out(request, container.has_terminal, false);
  copy_container_log(request.client, container, {*options, *until, true}, out);
  return streamed_reply();
}

// Returns true if the client stays attached after the end of its input.
bool feed_container(Request& request, const Container& container, bool closes_input,
                    const DetachKeys& keys, const std::stop_token& stop) {
  const Client client = request.client.with({.cancel = stop});
  auto session = client.exec_api().attach(container.task()).get();
  if (!session) return true;  // The command has ended already.
  auto relayed = relay_input(request, *session, keys, stop);
  while (!relayed && relayed.error().code != Errc::cancelled) {  // The agent may have restarted.
    static_cast<void>(lasting_client(request).exec_api().close(*session).get());
    session = client.exec_api().attach(container.task()).get();
    if (!session) return true;
    // A person notices lost keys, but a pipe must not continue after a gap.
    if (!container.has_terminal) request.exchange.abort();
    relayed = relay_input(request, *session, keys, stop);
  }
  if (relayed && closes_input && client.exec_api().close_input(*session).get()) {
    // Closing the session would discard the input that the command has not read yet.
    auto events = client.exec_api().output(*session);
    for (auto event = events.next().get(); event && *event;) event = events.next().get();
  }
  static_cast<void>(lasting_client(request).exec_api().close(*session).get());
  return closes_input || !relayed;
}

// Over plain TCP, Docker's CLI takes its own detach keys for the end of its input, and then waits
// for the container's exit. Only a broken connection ends that wait.
void release_detached_cli(Request& request) {
  const std::string_view program = request.exchange.request().header("user-agent");
  if (!program.starts_with("Docker-Client/") && !program.starts_with("compose/")) return;
  request.exchange.write("\r\nDetached; the container keeps running. Closing the connection.\r\n");
  request.exchange.abort();
}

Result<Reply> attach_container(Request& request, const Container& found) {
  const auto stored = read_record(request, container_config_key(found.id));
  if (!stored) return stored.error();
  const Json& config = field_in(*stored, "body");
  const bool has_input =
      query_flag(request.query, "stdin") && field_in(config, "OpenStdin") == true;
  if (auto allowed = request.exchange.require(has_input ? Right::exec : Right::output); !allowed)
    return allowed.error();
  const auto keys = DetachKeys::parse(query_text(request.query, "detachKeys"));
  if (!keys) return keys.error();
  if (found.is_paused)
    return Error{Errc::conflict, "container " + found.id + " is paused; unpause it first"};
  const bool replays = query_flag(request.query, "logs");
  LogsOptions options{.follow = query_flag(request.query, "stream"),
                      .standard_output = query_flag(request.query, "stdout"),
                      .standard_error = query_flag(request.query, "stderr"),
                      .lossless = true};
  ContainerWatch watch(request, found.id);
  auto container = watch.next();
  if (!container) return container.error();
  const bool has_output = options.standard_output || options.standard_error;
  const bool awaits_start = options.follow && !container->is_running() &&
                            !(replays && container->phase == ContainerPhase::exited);
  const std::uint32_t run = container->run + (awaits_start && !container->is_active() ? 1 : 0);
  std::optional<AttachedStreams::Stream> stream;  // Clients start the container after the head.
  if (has_output) stream.emplace(request.attached, found.id, run);
  OutputStream out(request, found.has_terminal, true);
  if (!options.follow && !replays) return streamed_reply();
  // Output that was dropped before this request is no gap of this stream.
  if (replays && !container->tasks.empty()) options.since = WallTime(std::chrono::seconds(1));
  if (container->is_running()) {
    // With `tail`, the response to the first input could precede the start of the reading.
    if (!replays) options.since = wall_now();
  } else if (awaits_start) {
    const Container before = *container;
    while (container && (container->run < run || container->phase == ContainerPhase::starting))
      container = watch.next();
    if (!container || container->tasks == before.tasks) return streamed_reply();
    container->tasks = {container->task()};
  }
  const bool closes_input = field_in(config, "StdinOnce") == true && !found.has_terminal;
  std::stop_source detached;
  const std::stop_callback on_stop(request.stop, [&] { detached.request_stop(); });
  const std::jthread input([&](const std::stop_token& stop) {
    if (!has_input || !container->is_running() ||
        feed_container(request, *container, closes_input, found.has_terminal ? *keys : DetachKeys(),
                       stop))
      return;
    if (found.has_terminal) release_detached_cli(request);
    detached.request_stop();
  });
  const Client client = request.client.with({.cancel = detached.get_token()});
  if (has_output) {
    copy_container_log(client, *container, {options}, out);
  } else {
    static_cast<void>(client.job_api().wait(handle_of_job(request, container->job())).get());
  }
  return streamed_reply();
}

Result<Reply> resize_container(Request& request) {
  const auto size = terminal_size_in(request.query);
  if (!size) return size.error();
  const auto container = find_running_container(request, request.name);
  if (!container) return container.error();
  if (!container->has_terminal) return empty_reply(200);
  const auto session = request.client.exec_api().attach(container->task(), {.size = *size}).get();
  if (!session) return session.error();
  static_cast<void>(lasting_client(request).exec_api().close(*session).get());
  return empty_reply(200);
}

// Returns when the record has changed. If that fails, the leader's cleanup records the change. A
// restart in place does not change the job, so it has to be polled.
void await_container_change(const Scope& scope, const Container& known, bool restarts) {
  for (;;) {
    if (restarts && !pause_for(scope, RestartPolicy().delay / 5)) return;
    if (!restarts)
      static_cast<void>(scope.client.job_api().wait(handle_of_job(scope, known.job())).get());
    const auto now = find_container(scope, known.id);
    if (!restarts || !now || now->revision != known.revision) return;
  }
}

Result<Reply> wait_for_container(Request& request, const Container& found) {
  const std::string condition = query_text(request.query, "condition");
  const bool wants_removal = condition == "removed";
  if (!condition.empty() && condition != "not-running" && condition != "next-exit" &&
      !wants_removal)
    return Error{Errc::invalid_argument, "invalid condition: " + condition};
  const std::uint32_t run = found.run + (condition == "next-exit" && !found.is_active() ? 1 : 0);
  ContainerWatch watch(request, found.id);
  auto container = watch.next();
  // `docker run` starts the container only after it has this head.
  request.exchange.begin_stream({.content_type = "application/json"});
  const auto stored = read_record(request, container_config_key(found.id));
  const std::string policy =
      stored ? text_in(field_in(field_in(field_in(*stored, "body"), "HostConfig"), "RestartPolicy"),
                       "Name")
             : "";
  const bool restarts = !policy.empty() && policy != "no";
  Container last = found;
  for (; container; container = watch.next()) {
    last = *container;
    if (!wants_removal && !last.is_active() && last.run >= run) break;
    if (!last.is_running()) continue;
    const bool has_restarted = last.restarts > (last.run == found.run ? found.restarts : 0);
    if (!wants_removal && last.phase == ContainerPhase::restarting &&
        (has_restarted || condition != "next-exit"))
      break;
    await_container_change(request, last, restarts);
  }
  if (const auto task = !container && last.is_active() ? latest_task(request, last.job())
                                                       : std::optional<TaskInfo>();
      task && *task)
    follow_task(last, **task);
  if (!last.is_active()) request.attached.await_end(found.id, last.run, request.stop);
  Json result = {{"StatusCode", last.exit_code}};
  if (!container && container.error().code != Errc::not_found)
    result = {{"StatusCode", 125}, {"Error", {{"Message", container.error().context}}}};
  request.exchange.write(json_reply(result).body);
  return streamed_reply();
}

// The system's time is that of one processor, so clients show 100% for each busy one.
Json container_stats(const Container& container, const TaskUsage& usage, const Json& previous) {
  const auto nanoseconds = [](auto time) { return std::chrono::nanoseconds(time).count(); };
  const NetworkUsage network = usage.network.value_or(NetworkUsage());
  return {{"id", container.id},
          {"name", "/" + container.name},
          {"read", time_text(usage.at)},
          {"preread", previous.value("read", time_text({}))},
          {"precpu_stats", previous.value("cpu_stats", Json::object())},
          {"cpu_stats",
           {{"cpu_usage", {{"total_usage", nanoseconds(usage.cpu_user + usage.cpu_system)}}},
            {"system_cpu_usage", nanoseconds(usage.at.time_since_epoch())},
            {"online_cpus", 1}}},
          {"memory_stats", {{"usage", usage.memory_bytes}, {"limit", usage.memory_limit_bytes}}},
          {"pids_stats", {{"current", usage.threads}}},
          {"blkio_stats",
           {{"io_service_bytes_recursive",
             {{{"op", "read"}, {"value", usage.read_bytes}},
              {{"op", "write"}, {"value", usage.written_bytes}}}}}},
          {"networks",
           {{"eth0", {{"rx_bytes", network.received_bytes}, {"tx_bytes", network.sent_bytes}}}}}};
}

Result<Reply> get_container_stats(Request& request, const Container& container) {
  const bool streams = !request.query.contains("stream") || query_flag(request.query, "stream");
  if (streams) request.exchange.begin_stream({.content_type = "application/json"});
  // A container without a limit may use all memory of its agent.
  const auto host = request.client.agent_api().get(container.agent).get();
  const auto memory =
      static_cast<std::uint64_t>(host ? host->total.mem().in_thousandths() / 1000 : 0) << 20;
  for (Json stats = Json::object();;) {
    const auto report = request.client.monitoring_api().usage({.job = container.job()}).get();
    if (!report) return streams ? Result<Reply>(streamed_reply()) : report.error();
    TaskUsage usage;
    for (const AgentUsage& agent : report->agents) {
      const auto own = std::ranges::find(agent.tasks, TaskId(container.task()), &TaskUsage::task);
      if (own != agent.tasks.end()) usage = *own;
    }
    if (usage.memory_limit_bytes == 0 && !usage.task.empty()) usage.memory_limit_bytes = memory;
    const bool is_last = usage.task.empty() ||
                         (!streams && (!stats.empty() || query_flag(request.query, "one-shot")));
    stats = container_stats(container, usage, stats);
    if (streams) request.exchange.write(json_reply(stats).body);
    if (is_last || !pause_for(request, std::chrono::seconds(1)))
      return streams ? streamed_reply() : json_reply(stats);
  }
}

}  // namespace

Routes stream_routes() {
  return {{"GET", "/containers/*/logs", on_container<get_container_logs>},
          {"POST", "/containers/*/attach", on_container<attach_container>},
          {"POST", "/containers/*/resize", resize_container},
          {"POST", "/containers/*/wait", on_container<wait_for_container>},
          {"GET", "/containers/*/stats", on_container<get_container_stats>}};
}

}  // namespace cluster::docker
