#include "agentlib/admin_service.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/access/file_requests.hpp"
#include "agentlib/access/task_log.hpp"
#include "agentlib/audit_texts.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/model.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/output_holds.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/caller.hpp"
#include "api/model/job_file_move.hpp"
#include "api/model/volume_backups.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/job_file_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/volume_messages.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

namespace {

bool is_privileged_exec(const wire::StartExec& start) {
  return start.kind == wire::ExecKind::command_privileged ||
         start.kind == wire::ExecKind::terminal_privileged;
}

constexpr std::size_t readers_max = 256;
constexpr std::size_t reported_changes_max = 4096;  // For one request.
constexpr std::uint32_t chunk_size_max = 1 << 20;
constexpr Duration wait_max = std::chrono::seconds(60);
constexpr Duration look_interval = std::chrono::milliseconds(100);
constexpr Duration echo_interval = std::chrono::milliseconds(5);

bool is_image_request(const wire::AdminBody& request) {
  return request.is<wire::PutImageBlob, wire::ReadImageBlob, wire::KeepImage>();
}

}  // namespace

AdminService::AdminService(runtime::Host& host, AccessGate& gate, Launcher& launcher,
                           TaskCommands& commands, TaskMonitor& monitor, VolumeRequests& copies,
                           ImageRequests* images, bool has_network,
                           std::vector<std::string> host_paths, std::string agent_directory,
                           std::function<bool(const TaskKey&)> is_open,
                           std::function<bool(const TaskKey&)> is_confined,
                           std::function<TaskId(const TaskKey&)> executor_of,
                           std::function<void(bool)> on_stop_requested,
                           std::function<Metrics()> metrics_of_all)
    : host_(host),
      gate_(gate),
      launcher_(launcher),
      commands_(commands),
      monitor_(monitor),
      copies_(copies),
      images_(images),
      has_network_(has_network),
      host_paths_(std::move(host_paths)),
      directory_(std::move(agent_directory)),
      is_open_(std::move(is_open)),
      is_confined_(std::move(is_confined)),
      executor_of_(std::move(executor_of)),
      on_stop_requested_(std::move(on_stop_requested)),
      metrics_of_all_(std::move(metrics_of_all)),
      alarm_(host.make_alarm([this] { on_wake(); })) {}

AdminService::~AdminService() = default;

void AdminService::on_open(runtime::SessionId session, Caller caller) {
  sessions_[session] = std::move(caller);
}

void AdminService::on_message(runtime::SessionId session, Bytes message) {
  auto decoded = wire::decode_admin_message(message.view());
  if (!decoded) {
    garbage_ += 1;
    connections_.close(session);
    return on_close(session, decoded.error());
  }
  Need need = need_of(session, decoded->body);
  Caller caller = sessions_[session];
  if (!decoded->token.empty()) caller.token = decoded->token;
  if (HistoryService::serves(decoded->body)) {
    questions_ += 1;
    return history_.serve(caller, decoded->body, answerer(session, decoded->id));
  }
  std::vector<std::string> changes = audit_texts(caller, decoded->body);
  if (changes.size() > reported_changes_max)
    return refuse(session, decoded->id, Errc::invalid_argument, "name 1 to 4096 volumes");
  if (!changes.empty()) need.is_reported = true;
  const auto report = [this, caller, need, texts = std::move(changes)] {
    wire::AccessQuery admitted{.right = need.right,
                               .caller = caller,
                               .framework = need.task.framework,
                               .task = need.task.task};
    for (const std::string& text : texts) {
      admitted.change = text;
      gate_.report(admitted);
    }
  };
  if (OwnedRequests::covers(decoded->body)) {
    auto carry_out = [this, session, report,
                      body = decoded->body](const OwnedRequests::Answer& respond) {
      if (!sessions_.contains(session)) return;
      questions_ += 1;
      report();
      copies_.set_shared(gate_.has_grants());
      if (!copies_.serve(session, body, respond)) monitor_.serve(body, respond);
    };
    return owned_.authorise(caller, decoded->body, lifeline_.guard(std::move(carry_out)),
                            answerer(session, decoded->id));
  }
  // The later messages about this command need the same.
  const auto* start = decoded->body.get_if<wire::StartExec>();
  const bool is_new = start != nullptr && started_[session].emplace(start->session, need).second;
  // The requests of a task may arrive with the certificate of its agent.
  const bool is_borrowed = is_task_token(caller.token) && is_image_request(decoded->body);
  if (need.is_met && !is_borrowed) {
    report();
    return serve(session, decoded->id, decoded->body);
  }
  wire::AccessQuery query{.right = need.right,
                          .caller = caller,
                          .framework = need.task.framework,
                          .task = need.task.task,
                          .reader = need.reader,
                          .volume = need.volume,
                          .job = need.job,
                          .enters_task = need.enters_task,
                          .is_reported = need.is_reported};
  const bool needs_host = start != nullptr && is_privileged_exec(*start);
  auto on_verdict =
      lifeline_.guard([this, session, is_new, report, caller, id = decoded->id,
                       body = std::move(decoded->body)](const AccessGate::Verdict& verdict) {
        if (!sessions_.contains(session)) return;
        if (verdict.is_allowed()) {
          report();
          return serve_admitted(session, id, caller, body);
        }
        if (is_new) started_[session].erase(body.get<wire::StartExec>().session);
        answer(session, id, wire::Failure{reasons::denial_error(verdict.refusal)});
      });
  if (!needs_host) return gate_.check(std::move(query), std::move(on_verdict));
  wire::AccessQuery for_host = query;
  for_host.right = Right::host;
  gate_.check(
      std::move(for_host),
      lifeline_.guard([this, query, on_verdict](const AccessGate::Verdict& verdict) mutable {
        verdict.is_allowed() ? gate_.check(query, on_verdict) : on_verdict(verdict);
      }));
}

void AdminService::serve_admitted(runtime::SessionId session, std::uint64_t id,
                                  const Caller& caller, const wire::AdminBody& body) {
  if (images_ == nullptr || !gate_.has_grants() || !body.is<wire::PutImageBlob, wire::KeepImage>())
    return serve(session, id, body);
  questions_ += 1;
  auto upload = [this, session, id, body](const AccessGate::Verdict& verdict) {
    if (!sessions_.contains(session)) return;
    if (!verdict.is_allowed())
      return answer(session, id, wire::Failure{reasons::denial_error(verdict.refusal)});
    images_->serve_upload(body, verdict.image_allowance, answerer(session, id));
  };
  gate_.check_image_upload(caller, lifeline_.guard(std::move(upload)));
}

AdminService::Need AdminService::need_of(runtime::SessionId session,
                                         const wire::AdminBody& body) const {
  const auto of_command = [&](std::uint64_t command) -> Need {
    const auto started = started_.find(session);
    if (started == started_.end()) return {Right::exec, {}};
    const auto found = started->second.find(command);
    return found == started->second.end() ? Need{Right::exec, {}} : found->second;
  };
  if (const auto* read = body.get_if<wire::ReadTaskLog>()) {
    // A hold can stall the task. Its response has no output.
    return {read->reader == 0 ? Right::output : Right::kill, {read->framework, read->task}};
  }
  if (const auto* list = body.get_if<wire::ListFiles>()) {
    return {Right::output, {list->framework, list->task}};
  }
  if (const auto* read = body.get_if<wire::ReadFile>()) {
    return {Right::output, {read->framework, read->task}};
  }
  if (const auto* start = body.get_if<wire::StartExec>()) {
    if (start->kind == wire::ExecKind::read_outputs) {
      const bool has_reader = !start->arguments.empty() && rules::is_scoped_id(start->arguments[0]);
      return {.right = Right::output,
              .task = {start->framework, start->task},
              .reader = has_reader ? TaskId(start->arguments[0]) : TaskId()};
    }
    if (start->kind == wire::ExecKind::read_job_files)
      return {.right = Right::output, .task = {}, .volume = job_files_in_query};
    if (start->kind == wire::ExecKind::signal || start->kind == wire::ExecKind::pause)
      return {Right::kill, {start->framework, start->task}};
    const bool only_reads = start->kind == wire::ExecKind::read_files;
    return {.right = only_reads ? Right::output : Right::exec,
            .task = {start->framework, start->task},
            .outlives_session = start->kind == wire::ExecKind::input,
            .enters_task = only_reads};
  }
  if (const auto* write = body.get_if<wire::WriteExec>()) return of_command(write->session);
  if (const auto* read = body.get_if<wire::ReadExec>()) return of_command(read->session);
  if (const auto* control = body.get_if<wire::ControlExec>()) {
    return control->probe ? Need{.task = {}, .is_met = true} : of_command(control->session);
  }
  if (const auto* start = body.get_if<wire::StartVolumeOperation>()) {
    // No volume has this name, so the reader of a backup cannot read anything else.
    if (start->kind == wire::VolumeOperationKind::send_backup && start->parts.size() == 1) {
      const wire::VolumePart& part = start->parts.front();
      const auto identity = parse_volume_identity(part.identity);
      return {.right = Right::agents,
              .task = {},
              .volume = key_of_backups(part.volume, identity ? identity->id : "")};
    }
    if (start->kind == wire::VolumeOperationKind::send_changes && start->parts.size() == 1)
      return {.right = Right::agents, .task = {}, .volume = start->parts.front().volume};
    // It reads only the task's sandbox, like `read_files`.
    if (start->kind == wire::VolumeOperationKind::backup && !start->task.empty())
      return {.right = Right::output, .task = {start->framework, start->task}, .enters_task = true};
    if (start->kind != wire::VolumeOperationKind::restore_dump) return {Right::agents, {}};
    return {Right::exec, {start->framework, start->task}};
  }
  // A session can only step an operation that it was allowed to start.
  if (body.is<wire::StepVolumeOperation>()) return {.task = {}, .is_met = true};
  if (is_image_request(body)) {
    const auto caller = sessions_.find(session);
    return {.right = body.is<wire::ReadImageBlob>() ? Right::agents : Right::run,
            .task = {},
            .is_met = caller != sessions_.end() && is_agent(caller->second)};
  }
  if (body.is<wire::GetHostPaths>()) return {Right::run, {}};
  if (const auto* get = body.get_if<wire::GetNames>()) {
    // "*" asks for the traffic of all services.
    return {.right = Right::view,
            .task = {},
            .job = rules::is_scoped_id(get->service) ? get->service : ""};
  }
  return {body.is<wire::GetMetrics>() ? Right::view : Right::agents, {}};
}

void AdminService::ask(const wire::AdminBody& body, OnAnswer on_answer) {
  asked_.emplace(++last_asked_, std::move(on_answer));
  serve(runtime::SessionId(), last_asked_, body);
}

void AdminService::serve(runtime::SessionId session, std::uint64_t id,
                         const wire::AdminBody& body) {
  questions_ += 1;
  if (const auto* question = body.get_if<wire::ReadTaskLog>()) {
    return begin_read(session, id, *question);
  }
  if (const auto* stop = body.get_if<wire::StopAgent>()) {
    answer(session, id, wire::Done{});
    return on_stop_requested_(stop->kill_tasks);
  }
  if (body.is<wire::GetMetrics>()) {
    return monitor_.measure(lifeline_.guard([this, session, id](const std::vector<TaskUsage>&) {
      answer(session, id, wire::MetricsAnswer{metrics_of_all_()});
    }));
  }
  copies_.set_shared(gate_.has_grants());
  if (copies_.serve(session, body, answerer(session, id))) return;
  if (serve_exec(session, id, body)) return;
  if (is_image_request(body)) {
    if (images_ == nullptr)
      return answer(session, id, wire::Failure{missing_module_error(FeatureId::images)});
    return images_->serve(body, answerer(session, id));
  }
  if (body.is<wire::GetHostPaths>())
    return answer(session, id, wire::HostPaths{.directory = directory_, .paths = host_paths_});
  if (const auto* resolve = body.get_if<wire::ResolveImage>()) {
    return launcher_.resolve_image(
        *resolve, [answer = answerer(session, id)](Result<std::string> digest) {
          answer(digest ? Result<wire::AdminBody>(wire::ImageDigest{*digest}) : digest.error());
        });
  }
  if (const auto* fetch = body.get_if<wire::FetchJobFiles>()) {
    const auto fetched = launcher_.fetch_job_files(*fetch);
    if (!fetched) return answer(session, id, wire::Failure{fetched.error()});
    return answer(session, id, *fetched);
  }
  if (monitor_.serve(body, answerer(session, id))) return;
  if (serve_files(host_, directory_, body, answerer(session, id))) return;
  if (const auto* get = body.get_if<wire::GetNames>()) {
    if (!has_network_)
      return answer(session, id, wire::Failure{missing_module_error(FeatureId::network)});
    return host_.post_disk([&host = host_, directory = directory_, service = get->service,
                            answer = answerer(session, id)] {
      host.post([answer, rows = names_of_service(directory, service)] {
        answer(wire::AdminBody(wire::NameRows{rows}));
      });
    });
  }
  refuse(session, id, Errc::invalid_argument,
         "an agent answers only for its tasks and its metrics; ask a master");
}

bool AdminService::serve_exec(runtime::SessionId session, std::uint64_t id,
                              const wire::AdminBody& body) {
  if (const auto* start = body.get_if<wire::StartExec>()) {
    start_exec(session, id, *start);
  } else if (const auto* write = body.get_if<wire::WriteExec>()) {
    commands_.write(*write, answerer(session, id));
    if (const Need need = need_of(session, body); need.outlives_session) expect_echo(need.task);
  } else if (const auto* read = body.get_if<wire::ReadExec>()) {
    commands_.read(*read, answerer(session, id));
  } else if (const auto* control = body.get_if<wire::ControlExec>()) {
    if (control->close) started_[session].erase(control->session);
    commands_.control(*control, answerer(session, id));
  } else {
    return false;
  }
  return true;
}

void AdminService::start_exec(runtime::SessionId session, std::uint64_t id,
                              const wire::StartExec& start) {
  if (start.kind == wire::ExecKind::read_outputs) return start_copy(session, id, start);
  if (start.kind == wire::ExecKind::read_job_files) return start_job_file_copy(session, id, start);
  if (start.kind > wire::ExecKind::input && start.kind < wire::ExecKind::connect)
    return refuse(session, id, Errc::unsupported, "this client is older than 1.1.0; upgrade it");
  const TaskKey key{start.framework, start.task};
  // After a lost connection, a client may still want the last output of an ended task.
  const bool is_input = start.kind == wire::ExecKind::input;
  const bool reads_ended =
      start.kind == wire::ExecKind::read_files && start.container.empty() && !is_open_(key);
  if (!is_safe(key) || (!is_input && !reads_ended && !is_open_(key))) {
    return refuse(session, id, Errc::not_found, "the task does not run here");
  }
  if (const TaskId executor = executor_of_(key)) {
    return refuse(session, id, Errc::unsupported,
                  "the task runs in its executor; run the command in task " + executor.value());
  }
  if (!is_input && (start.arguments.empty() || start.arguments.front().empty())) {
    return refuse(session, id, Errc::invalid_argument, "name a command or a path");
  }
  // Its author controls the programs in it, and would gain these capabilities.
  if (is_privileged_exec(start) && is_confined_(key))
    return refuse(session, id, Errc::permission, "a confined task cannot run privileged commands");
  static constexpr const char* ways[] = {exec_command,     exec_terminal,     exec_read_files,
                                         exec_write_files, exec_read_outputs, exec_input};
  static constexpr const char* later_ways[] = {exec_connect,
                                               exec_command_as,
                                               exec_terminal_as,
                                               exec_archive,
                                               exec_signal,
                                               exec_archive,
                                               exec_pause,
                                               exec_inspect,
                                               exec_read_job_files,
                                               exec_command_privileged,
                                               exec_terminal_privileged};
  constexpr auto first_later = static_cast<std::size_t>(wire::ExecKind::connect);
  const auto kind = static_cast<std::size_t>(start.kind);
  const char* way = kind < first_later ? ways[kind] : later_ways[kind - first_later];
  started_[session].emplace(start.session,
                            Need{.right = Right::exec, .task = key, .outlives_session = is_input});
  commands_.start({.session = start.session,
                   .task = key,
                   .way = reads_ended ? exec_read_sandbox : way,
                   .arguments = start.arguments,
                   .variables = start.variables,
                   .size = start.size,
                   .container = start.container,
                   .has_share = gate_.has_grants()},
                  answerer(session, id));
}

bool AdminService::trust_copy(runtime::SessionId session, std::uint64_t id, std::uint64_t copy) {
  Need& need = started_[session][copy];
  if (need.right == Right::exec) {
    refuse(session, id, Errc::already_exists, "this number belongs to a command in a task");
    return false;
  }
  return need.is_met = true;
}

void AdminService::start_copy(runtime::SessionId session, std::uint64_t id,
                              const wire::StartExec& start) {
  const TaskKey key{start.framework, start.task};
  if (!is_safe(key) || is_open_(key)) {
    return refuse(session, id, Errc::invalid_argument, "only a task that has ended leaves files");
  }
  if (!trust_copy(session, id, start.session)) return;
  commands_.start({.session = start.session,
                   .task = key,
                   .way = exec_read_outputs,
                   .arguments = start.arguments,
                   .is_check = true},
                  answerer(session, id));
}

void AdminService::start_job_file_copy(runtime::SessionId session, std::uint64_t id,
                                       const wire::StartExec& start) {
  const TaskKey all{jobs_framework(), TaskId()};
  TaskEntry entry{
      .session = start.session,
      .way = exec_read_job_files,
      .arguments = {task_directory(directory_, all), archived_log_directory(directory_, all)},
      .is_check = true};
  for (const std::string& task : start.arguments) {
    if (!is_safe(TaskKey{all.framework, TaskId(task)}))
      return refuse(session, id, Errc::invalid_argument, "name the ids of tasks of jobs");
    entry.arguments.push_back(task);
  }
  if (trust_copy(session, id, start.session)) commands_.start(entry, answerer(session, id));
}

TaskCommands::Answer AdminService::answerer(runtime::SessionId session, std::uint64_t id) {
  return lifeline_.guard([this, session, id](Result<wire::AdminBody> body) {
    if (body) {
      answer(session, id, *std::move(body));
    } else {
      answer(session, id, wire::Failure{std::move(body).error()});
    }
  });
}

void AdminService::on_close(runtime::SessionId session, const Error&) {
  sessions_.erase(session);
  copies_.on_close(session);
  if (const auto started = started_.extract(session)) {
    for (const auto& [command, need] : started.mapped()) {
      if (!need.outlives_session) commands_.close(command);
    }
  }
  for (auto reader = readers_.begin(); reader != readers_.end();) {
    auto one = reader++;
    if (one->session != session) continue;
    if (one->again_at == time_never) {
      one->is_gone = true;
    } else {
      readers_.erase(one);
    }
  }
}

void AdminService::answer(runtime::SessionId session, std::uint64_t id, wire::AdminBody body) {
  if (!session) {
    if (const auto asked = asked_.extract(id)) asked.mapped()(std::move(body));
    return;
  }
  connections_.send(session, wire::encode(wire::AdminMessage{id, std::move(body)}));
}

void AdminService::refuse(runtime::SessionId session, std::uint64_t id, Errc code,
                          std::string why) {
  answer(session, id, wire::Failure{Error{code, std::move(why)}});
}

void AdminService::begin_read(runtime::SessionId session, std::uint64_t id,
                              const wire::ReadTaskLog& question) {
  // An id that could lead out of the directory does not belong to any task.
  if (!is_safe(TaskKey{question.framework, question.task})) {
    return refuse(session, id, Errc::invalid_argument,
                  "a framework's and a task's id are of letters, digits, '.', '_' and '-'");
  }
  if (const TaskId executor = executor_of_({question.framework, question.task})) {
    return refuse(session, id, Errc::not_found,
                  "the task runs in its executor; read the output of task " + executor.value());
  }
  if (!question.container.empty() && !rules::is_container_name(question.container)) {
    return refuse(session, id, Errc::invalid_argument, "a container's name is of a-z, 0-9 and -");
  }
  if (question.reader != 0) return hold(session, id, question);
  if (readers_.size() >= readers_max) {
    return refuse(session, id, Errc::overloaded, "too many read logs of this agent; try again");
  }
  Duration wait = std::clamp(question.wait, Duration::zero(), wait_max);
  read(readers_.insert(
      readers_.end(),
      Reader{.session = session, .id = id, .question = question, .until = host_.now() + wait}));
}

void AdminService::hold(runtime::SessionId session, std::uint64_t id,
                        const wire::ReadTaskLog& request) {
  const TaskKey key{request.framework, request.task};
  answer(session, id, wire::LogChunk{.data = {}, .offset = request.offset});
  if (!is_open_(key)) return;
  host_.post_disk([sandbox = sandbox_directory(directory_, key), request] {
    hold_output(sandbox, output_name(request.container, request.standard_error),
                {.reader = request.reader, .offset = request.offset}, HoldTime::clock::now());
  });
}

void AdminService::read(Readers::iterator reader) {
  const wire::ReadTaskLog& question = reader->question;
  TaskKey key{question.framework, question.task};
  reader->again_at = time_never;
  // This is checked before the file is read: a task that had ended by then wrote nothing more.
  bool was_open = is_open_(key);
  auto finish = lifeline_.guard(
      [this, reader, was_open](Result<LogPart> part, std::vector<wire::LogTime> times) {
        on_read(reader, was_open, std::move(part), std::move(times));
      });
  host_.post_disk([&host = host_, directory = directory_, question,
                   finish = std::move(finish)]() mutable {
    std::vector<wire::LogTime> times;
    auto part = read_task_log(directory, question, chunk_size_max, times);
    host.post([finish = std::move(finish), part = std::move(part),
               times = std::move(times)]() mutable { finish(std::move(part), std::move(times)); });
  });
}

void AdminService::on_read(Readers::iterator reader, bool was_open, Result<LogPart> part,
                           std::vector<wire::LogTime> times) {
  if (reader->is_gone) {
    readers_.erase(reader);
    return;
  }
  // A task that was just ordered to start has no sandbox yet.
  if (!part && part.error().code == Errc::not_found && was_open) {
    part = LogPart{.offset = reader->question.offset, .reached_end = true};
  }
  Time now = host_.now();
  if (part && part->data.empty() && was_open && now < reader->until) {
    const auto echo = echo_until_.find({reader->question.framework, reader->question.task});
    const bool expects_echo = echo != echo_until_.end() && now < echo->second;
    reader->again_at =
        std::min(now + (expects_echo ? echo_interval : look_interval), reader->until);
    // From now on, everything that the task writes is wanted.
    wire::ReadTaskLog& question = reader->question;
    question.offset = part->offset;
    question.lines = 0;
    question.since = {};
    question.only_new = false;
    return set_alarm();
  }
  if (part) {
    answer(reader->session, reader->id,
           wire::LogChunk{.data = std::move(part->data),
                          .offset = part->offset,
                          .ended = !was_open && part->reached_end,
                          .times = std::move(times),
                          .lacks_start = part->lacks_start});
  } else {
    answer(reader->session, reader->id, wire::Failure{part.error()});
  }
  readers_.erase(reader);
}

// Somebody who types into a task reads the echo from its log.
void AdminService::expect_echo(const TaskKey& task) {
  const Time now = host_.now();
  std::erase_if(echo_until_, [&](const auto& entry) { return entry.second < now; });
  echo_until_[task] = now + look_interval;
  for (Reader& reader : readers_) {
    if (reader.question.task == task.task && reader.again_at != time_never)
      reader.again_at = std::min(reader.again_at, now + echo_interval);
  }
  set_alarm();
}

void AdminService::on_wake() {
  Time now = host_.now();
  for (auto reader = readers_.begin(); reader != readers_.end(); ++reader) {
    if (reader->again_at <= now) read(reader);
  }
  set_alarm();
}

void AdminService::set_alarm() {
  Time next = time_never;
  for (const Reader& reader : readers_) next = std::min(next, reader.again_at);
  alarm_->set(next);
}

Metrics AdminService::metrics() const {
  return {
      {"cluster_agent_questions_total", "Questions of operators' tools.", Metric::Kind::counter,
       static_cast<double>(questions_)},
      {"cluster_agent_questions_garbage_total", "Messages of tools that could not be read.",
       Metric::Kind::counter, static_cast<double>(garbage_)},
      {"cluster_agent_log_readers", "Log questions that wait for an answer.", Metric::Kind::gauge,
       static_cast<double>(readers_.size())},
  };
}

}  // namespace cluster::agentlib
