// Requests that store uploads, and that give agents the inputs of their tasks. Each handles at most
// one chunk, so that none keeps the leader busy.
#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/lost_outputs.hpp"
#include "api/model/uploads.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/job_file_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/json_writer.hpp"
#include "cluster/project_names.hpp"
#include "master/job_file_places.hpp"
#include "master/operator/project_admission.hpp"
#include "master/operator/queries/image_query.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/projects.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::operators {
namespace {

RequestNeeds needs_for(const Context&, const wire::PutUploadChunk& put) {
  return needs("upload files for " + put.job, Right::run,
               {.role = put.role, .job = put.job, .is_job = true});
}

// Returns why the role can store no further chunk, or "".
std::string problem_of_upload_space(const ClusterState& state, const std::string& role) {
  const std::string prefix = document_of_chunk(role);
  const auto& documents = state.documents();
  std::size_t total = 0;
  std::size_t of_role = 0;
  for (auto one = documents.lower_bound(std::string(upload_documents));
       one != documents.end() && one->first.starts_with(upload_documents); ++one) {
    const std::size_t size = stored_chunk_size(one->second.value.view());
    total += size;
    if (one->first.starts_with(prefix)) of_role += size;
  }
  const bool is_role_full = of_role >= role_upload_size_max;
  if (!is_role_full && total < total_upload_size_max) return {};
  return "the uploads of " + (is_role_full ? "role " + (role.empty() ? "*" : role) : "all roles") +
         " have reached their limit of " +
         std::to_string((is_role_full ? role_upload_size_max : total_upload_size_max) >> 20) +
         " MiB; wait for jobs to end, remove schedules or services that have uploads, or use "
         "`downloads`";
}

// For a manifest, returns another that lists the chunks which the client must still send.
wire::AdminBody response_to_chunk(const ClusterState& state, const std::string& name) {
  const std::vector<std::string> names = registry::documents_of_upload(state, name);
  if (names.empty()) return wire::Done{};
  std::string missing(1, manifest_chunk);
  for (const std::string& chunk : std::span(names).subspan(1)) {
    if (!registry::is_chunk_stored(state, chunk)) missing += chunk.substr(chunk.rfind('/') + 1);
  }
  return wire::LogChunk{.data = Bytes(std::move(missing))};
}

void put_upload_chunk(const Call& call, const wire::PutUploadChunk& put) {
  if (!call.has_room()) return;
  if (put.data.empty() || put.data.size() > upload_chunk_size + 1) {
    return call.fail(Errc::invalid_argument,
                     "a chunk has 1 to " + std::to_string(upload_chunk_size + 1) + " bytes");
  }
  const std::string name = document_of_chunk(put.role, sha256_hex(put.data.view()));
  const DocumentRecord* known = call.state.documents().get(name);
  std::string problem = known == nullptr ? problem_of_upload_space(call.state, put.role) : "";
  if (!problem.empty()) return call.fail(Errc::too_large, std::move(problem));
  const auto owner = registry::share_owner(call.state, AccessObject{.role = put.role});
  const bool is_subrole = owner.needs_share() && owner.team != put.role;
  const std::string account = is_subrole ? sha256_hex(owner.team) : "";
  const Bytes value = encode_stored_chunk({call.at.wall, put.data.view(), account});
  if (known == nullptr &&
      !call.has_share({.limit = registry::SharedLimit::upload_mib,
                       .owner = owner,
                       .amount = static_cast<std::int64_t>(stored_chunk_size(value.view()))}))
    return;
  // A known chunk gets a new time, so that it stays until its job is submitted. Chunks would flood
  // the audit trail, which records that submission.
  ++*call.backlog.changes;
  call.effects.propose(
      SetDocument{.name = name,
                  .value = value,
                  .replaces = known == nullptr ? 0 : known->revision,
                  .jobs = {},
                  .at = call.at.wall},
      [&state = call.state, changes = call.backlog.changes, reply = call.reply, name,
       held = call.holds](master::Timestamp, const Result<void>& result, master::Effects&) {
        --*changes;
        for (const registry::ShareHold& one : held) one->release();
        // Another client may have stored the same chunk. Clients repeat the
        // request otherwise.
        const bool is_stored = result || (result.error().outcome != Outcome::maybe &&
                                          state.documents().contains(name));
        reply(is_stored ? response_to_chunk(state, name)
                        : failure(Errc::overloaded, result.error().context));
      });
}

RequestNeeds needs_for(const Context& context, const wire::ReadTaskInput& read) {
  const TaskRecord* task = context.state.find(TaskKey{jobs_framework(), TaskId(read.task)});
  const Caller& caller = context.request.caller;
  if (task == nullptr ? is_agent(caller) : may_be_agent(caller, task->agent.value())) return {};
  // The id names the job, so the denial is the same for a hidden task and a missing one.
  const JobId job = task != nullptr && task->job ? task->job->job : job_of_task_id(read.task);
  return needs("read the inputs of task " + read.task, Right::output,
               registry::object_of(context.state, job));
}

wire::AdminBody upload_chunk_of(const ClusterState& state, const JobRecord& job,
                                const std::string& checksum) {
  const DocumentRecord* stored =
      state.documents().get(document_of_chunk(role_of(job.spec), checksum));
  if (stored == nullptr)
    return failure(Errc::not_found, "the masters do not store it any more; submit the job again");
  return wire::LogChunk{.data = Bytes(decode_stored_chunk(stored->value.view()).chunk),
                        .ended = true};
}

// Returns a part of the text of the only task, or of a JSON list.
wire::AdminBody results_page_of(const JobRecord& job, const wire::ReadTaskInput& read) {
  constexpr std::size_t page_size = 64u << 10;
  const auto stage = std::ranges::find(job.spec.stages, read.name, &StageSpec::name);
  const auto number = static_cast<std::size_t>(stage - job.spec.stages.begin());
  if (number >= job.stages.size()) return failure(Errc::not_found, "the job has no such stage");
  if (job.stages[number].outcome == StageRecord::Outcome::open)
    return failure(Errc::failed, "the stage runs again");
  const JobTasks& tasks = job.tasks[number];
  if (tasks.size() == 1 && !is_array(*stage))
    return wire::LogChunk{.data = tasks.front().output->result, .ended = true};
  std::string page;
  std::uint64_t next = read.first;
  for (; next < tasks.size() && page.size() < page_size; ++next) {
    std::string entry;
    JsonWriter(entry).value(tasks[next].output->result.view());
    page.append(next == 0 ? "[" : ",").append(entry);
  }
  const bool has_ended = next >= tasks.size();
  if (has_ended) page += ']';
  return wire::LogChunk{.data = Bytes(ByteView(page)), .offset = next, .ended = has_ended};
}

wire::AdminBody availability_of(const ClusterState& state, const JobRecord& job,
                                const std::string& task) {
  const auto ref = parse_task_id(job.spec, task);
  if (!ref) return failure(Errc::invalid_argument, "the job has no such task");
  const JobTask& source = job.tasks[ref->stage][ref->index];
  if (source.attempt != ref->attempt || !registry::has_reachable_outputs(state, source))
    return failure(Errc::not_found, outputs_unavailable);
  const AgentRecord& agent = *state.find(source.output->agent);
  return wire::LogChunk{.data = Bytes(agent.id.value() + " " + to_string(agent.endpoint)),
                        .ended = true};
}

void read_task_input(const Call& call, const wire::ReadTaskInput& read) {
  const TaskRecord* task = call.state.find(TaskKey{jobs_framework(), TaskId(read.task)});
  const JobRecord* job = task != nullptr && task->job ? call.state.find(task->job->job) : nullptr;
  if (job == nullptr) return call.fail(Errc::failed, "task " + read.task + " is not launched");
  switch (read.kind) {
    case wire::InputKind::upload: return call.reply(upload_chunk_of(call.state, *job, read.name));
    case wire::InputKind::results: return call.reply(results_page_of(*job, read));
    case wire::InputKind::outputs: return call.reply(availability_of(call.state, *job, read.name));
  }
}

wire::JobFileHolders list_job_files(const View& view, const wire::GetJobFiles& query,
                                    const registry::CallerRights& rights) {
  std::set<AgentId> leaving;
  if (!query.agent.empty()) leaving.emplace(query.agent);
  return {master::job_file_holders(view.state, view.live, leaving, rights)};
}

// A machine asks this about itself before it leaves. It learns only the number of jobs.
RequestNeeds needs_for(const Context& context, const wire::GetJobFiles& query) {
  if (!query.agent.empty() && may_be_agent(context.request.caller, query.agent)) return {};
  return needs_some("list the files of jobs", Right::view);
}

RequestNeeds needs_for(const Context& context, const wire::LocateImages&) {
  if (is_agent(context.request.caller)) return {};
  return needs_some("store images", Right::run);
}

void add_defaults(const Context& context, wire::PutUploadChunk& request) {
  std::string role = role_of_project(context.state, project_of_name(request.job));
  if (request.role.empty() && role != "*") request.role = std::move(role);
}

}  // namespace

RequestKind handle_with(Handler<wire::PutUploadChunk> handler) {
  return handler.completes<add_defaults>().needs<needs_for>().performs<put_upload_chunk>();
}
RequestKind handle_with(Handler<wire::ReadTaskInput> handler) {
  return handler.needs<needs_for>().performs<read_task_input>();
}
RequestKind handle_with(Handler<wire::GetJobFiles> handler) {
  return handler.needs<needs_for>().answers<list_job_files>();
}
RequestKind handle_with(Handler<wire::LocateImages> handler) {
  return handler.needs<needs_for>().answers<image_locations>();
}

}  // namespace cluster::operators
