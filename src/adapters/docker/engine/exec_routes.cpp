// The routes that run commands in containers. A command ends with the master that relays it.
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/exec_requests.hpp"
#include "adapters/docker/engine/output_stream.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::docker {
namespace {

constexpr std::uint32_t lost_exec_code = 137;

// Has the commands that this master relays, by id.
class RelayedExecs {
 public:
  using Entry = std::pair<Client, ExecSession>;

  void set(const std::string& id, std::optional<Entry> entry) {
    const std::lock_guard lock(mutex_);
    entries_.erase(id);
    if (entry) entries_.emplace(id, *std::move(entry));
  }
  std::optional<Entry> find(const std::string& id) const {
    const std::lock_guard lock(mutex_);
    return entries_.contains(id) ? std::optional(entries_.at(id)) : std::nullopt;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

TerminalSize console_size_in(const Json& body, TerminalSize otherwise) {
  const Json& size = field_in(body, "ConsoleSize");
  if (!size.is_array() || size.size() != 2 || !size[0].is_number_unsigned() ||
      !size[1].is_number_unsigned())
    return otherwise;
  return {size[0].get<std::uint16_t>(), size[1].get<std::uint16_t>()};
}

Result<StartExecOptions> exec_options_of(const Json& body) {
  Findings findings;
  ObjectReader in(body, "", findings);
  StartExecOptions options{.terminal = in.truth("Tty", false),
                           .size = console_size_in(body, {}),
                           .environment = read_environment(in),
                           .user = in.text("User"),
                           .directory = in.text("WorkingDir")};
  if (options.terminal) options.environment.emplace("TERM", "xterm");
  if (in.texts("Cmd").empty() || texts_in(body, "Cmd").empty()) in.fatal("Cmd", "is missing");
  if (const auto keys = DetachKeys::parse(in.text("DetachKeys")); !keys) return keys.error();
  options.privileged = in.truth("Privileged", false);
  if (const auto valid = warnings_of(body, findings); !valid) return valid.error();
  return options;
}

// Arguments may be secret, and reading events needs only the right to view.
std::string exec_action(const std::string& action, const Json& body) {
  return action + " " + texts_in(body, "Cmd").front();
}

Result<Json> find_exec(Request& request) {
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  const auto record = request.records.get(exec_key(request.name));
  if (!record) return record.error();
  if (!*record) return Error{Errc::not_found, "No such exec instance: " + request.name};
  auto exec = parse_json((*record)->value);
  if (exec) (*exec)["revision"] = (*record)->revision;
  return exec;
}

hosting::RecordWrite exec_write(const std::string& id, Json exec, const char* state) {
  exec.erase("revision");
  exec["state"] = state;
  exec["changed"] = stamp_of(wall_now());
  return {exec_key(id), printed(exec)};
}

Result<Container> find_exec_container(const Scope& scope, const std::string& name) {
  auto container = find_running_container(scope, name);
  if (container && container->is_paused)
    return Error{Errc::conflict, "container " + container->id + " is paused; unpause it first"};
  if (container && container->phase == ContainerPhase::restarting)
    return Error{Errc::conflict, "container " + container->id + " is restarting; try again"};
  return container;
}

Result<Reply> post_exec(Request& request) {
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  const auto container = find_exec_container(request, request.name);
  if (!container) return container.error();
  if (const auto valid = exec_options_of(request.body); !valid) return valid.error();
  if (field_in(request.body, "Privileged") == true) {
    if (auto allowed = request.exchange.require(Right::host); !allowed) return allowed.error();
  }
  const std::string id = random_id();
  const auto written = request.records.write(
      {exec_write(id, {{"container", container->id}, {"body", request.body}}, "created"),
       container_event(*container, exec_action("exec_create:", request.body), {{"execID", id}})});
  if (!written) return written.error();
  return json_reply({{"Id", id}}, 201);
}

// Returns the exit code.
std::uint32_t relay_exec(Request& request, const Json& body, const ExecSession& session) {
  const bool is_detached = field_in(request.body, "Detach") == true;
  const bool has_terminal = field_in(body, "Tty") == true;
  const Client client = is_detached ? lasting_client(request) : request.client;
  std::optional<OutputStream> out;
  if (is_detached) {
    request.exchange.respond(empty_reply(200));
  } else {
    out.emplace(request, field_in(request.body, "Tty") == true, true);
  }
  const std::jthread input([&](const std::stop_token& stop) {
    const bool has_input = out && field_in(body, "AttachStdin") == true;
    const auto keys = has_terminal ? DetachKeys::parse(text_in(body, "DetachKeys")) : DetachKeys();
    if (has_input ? !relay_input(request, session, keys.value(), stop) : has_terminal) return;
    // As in Docker, the end of a terminal's input detaches the client, and the command continues.
    if (has_terminal) return request.exchange.end_stream();
    static_cast<void>(client.with({.cancel = stop}).exec_api().close_input(session).get());
  });
  auto events = client.exec_api().output(session);
  for (;;) {
    const auto next = events.next().get();
    if (!next && out) out->write(true, next.error().context + "\n");
    if (!next || !*next) return lost_exec_code;
    const ExecEvent& event = **next;
    if (out && field_in(body, "AttachStdout") == true) out->write(false, event.output.view());
    if (out && field_in(body, "AttachStderr") == true) out->write(true, event.error.view());
    if (!event.has_ended) continue;
    if (event.exit) return exit_code_of(*event.exit);
    const std::string problem = launch_error_text(event.message, event.detail);
    if (out) out->write(true, "exec failed: " + problem + "\r\n");
    return event.detail == reasons::program_not_found ? 127
           : event.detail == reasons::task_ended      ? lost_exec_code
                                                      : 126;
  }
}

Result<Reply> start_exec_instance(Request& request, RelayedExecs& relayed) {
  auto exec = find_exec(request);
  if (!exec) return exec.error();
  if (text_in(*exec, "state") != "created")
    return Error{Errc::conflict, "exec command " + request.name + " has already run"};
  const auto container = find_exec_container(request, text_in(*exec, "container"));
  if (!container) return container.error();
  const Json body = field_in(*exec, "body");
  auto options = exec_options_of(body);
  if (!options) return options.error();
  options->size = console_size_in(request.body, options->size);
  hosting::RecordWrite claim = exec_write(request.name, *exec, "running");
  claim.expected = static_cast<std::uint64_t>(number_in(*exec, "revision"));
  const auto claimed =
      request.records.write({claim, container_event(*container, exec_action("exec_start:", body),
                                                    {{"execID", request.name}})});
  if (!claimed) return claimed.error();
  const Client lasting = lasting_client(request);
  const auto session =
      lasting.exec_api().start(container->task(), texts_in(body, "Cmd"), *options).get();
  std::uint32_t code = 126;
  std::jthread requests;
  if (session) {
    requests = std::jthread([&](const std::stop_token& stop) {
      serve_exec_requests(request, request.name, *session, stop);
    });
    relayed.set(request.name, std::pair(lasting, *session));
    code = relay_exec(request, body, *session);
    static_cast<void>(lasting.exec_api().close(*session).get());
  }
  requests.request_stop();  // The next write wakes that thread.
  // The client asks for the exit code as soon as the stream ends.
  (*exec)["exit_code"] = code;
  static_cast<void>(request.records.write(
      {exec_write(request.name, *exec, "ended"),
       container_event(*container, "exec_die",
                       {{"execID", request.name}, {"exitCode", std::to_string(code)}})}));
  relayed.set(request.name, std::nullopt);
  if (!session) return session.error();
  return streamed_reply();
}

Result<Reply> get_exec(Request& request, const RelayedExecs& relayed) {
  bool is_relayed = relayed.find(request.name).has_value();
  auto exec = find_exec(request);
  if (exec && !is_relayed && text_in(*exec, "state") == "running") {
    const auto reached = reach_exec(request, request.name);
    if (!reached) return reached.error();
    is_relayed = *reached;
    exec = find_exec(request);
  }
  if (!exec) return exec.error();
  const Json& body = field_in(*exec, "body");
  const bool was_running = text_in(*exec, "state") == "running";
  std::vector<std::string> arguments = texts_in(body, "Cmd");
  const std::string program = arguments.empty() ? "" : arguments.front();
  if (!arguments.empty()) arguments.erase(arguments.begin());
  // The CLI would take a command without an exit code for a success.
  return json_reply({{"ID", request.name},
                     {"ContainerID", text_in(*exec, "container")},
                     {"Running", was_running && is_relayed},
                     {"ExitCode", was_running && !is_relayed ? Json(lost_exec_code)
                                                             : field_in(*exec, "exit_code")},
                     {"Pid", 0},
                     {"OpenStdin", field_in(body, "AttachStdin") == true},
                     {"OpenStdout", field_in(body, "AttachStdout") == true},
                     {"OpenStderr", field_in(body, "AttachStderr") == true},
                     {"ProcessConfig",
                      {{"entrypoint", program},
                       {"arguments", arguments},
                       {"privileged", field_in(body, "Privileged") == true},
                       {"tty", field_in(body, "Tty") == true},
                       {"user", text_in(body, "User")}}}});
}

Result<Reply> resize_exec_instance(Request& request, const RelayedExecs& relayed) {
  const auto size = terminal_size_in(request.query);
  if (!size) return size.error();
  if (const auto exec = find_exec(request); !exec) return exec.error();
  const auto entry = relayed.find(request.name);
  if (entry) {
    const auto resized = entry->first.exec_api().resize(entry->second, *size).get();
    if (!resized) return resized.error();
  } else {
    const auto reached = reach_exec(request, request.name, *size);
    if (!reached) return reached.error();
    if (!*reached) return Error{Errc::conflict, "the command is not running"};
  }
  return empty_reply(200);
}

}  // namespace

Routes exec_routes() {
  const auto relayed = std::make_shared<RelayedExecs>();
  return {
      {"POST", "/containers/*/exec", post_exec},
      {"POST", "/exec/*/start",
       [relayed](Request& request) { return start_exec_instance(request, *relayed); }},
      {"POST", "/exec/*/resize",
       [relayed](Request& request) { return resize_exec_instance(request, *relayed); }},
      {"GET", "/exec/*/json", [relayed](Request& request) { return get_exec(request, *relayed); }}};
}

void clean_up_execs(const Scope& scope) {
  const auto all = scope.records.list(exec_key(""));
  if (!all) return;
  for (const hosting::Record& record : all->records) {
    const auto exec = parse_json(record.value);
    if (!exec) continue;
    const std::chrono::minutes kept(text_in(*exec, "state") == "ended" ? 5 : 24 * 60);
    if (time_of(static_cast<std::uint64_t>(number_in(*exec, "changed"))) + kept < wall_now())
      static_cast<void>(scope.records.remove(record.key, record.revision));
  }
}

}  // namespace cluster::docker
