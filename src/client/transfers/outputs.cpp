#include "client/transfers/outputs.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>

#include "api/model/job_task_ids.hpp"
#include "api/model/lost_outputs.hpp"
#include "api/outputs/stage_copies.hpp"
#include "base/files/file_stream.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/owned_file.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::transfers {
namespace {

// Somebody might follow these links later. Only the caller can enter `staging`.
Result<void> remove_outward_links(const std::filesystem::path& staging, const std::string& task,
                                  std::vector<std::string>& removed) {
  namespace fs = std::filesystem;
  std::error_code error;
  for (fs::recursive_directory_iterator at(staging / task, error), end; at != end;
       at.increment(error)) {
    const fs::file_status status = at->symlink_status(error);
    if (fs::is_directory(status)) {
      constexpr fs::perms listable = fs::perms::owner_read | fs::perms::owner_exec;
      fs::permissions(at->path(), status.permissions() | listable, error);
    } else if (fs::is_symlink(status) &&
               !agentlib::stays_inside(fs::read_symlink(at->path(), error).string(),
                                       static_cast<unsigned>(at.depth()))) {
      at.disable_recursion_pending();
      removed.push_back(at->path().lexically_relative(staging).string());
      fs::remove(at->path(), error);
    }
    if (error) break;
  }
  if (error) return agentlib::system_error("remove the links that leave " + task, error.value());
  return {};
}

// A retry of the whole stage would also discard the outputs that are left.
std::string advice_for_lost_outputs(const JobRecord& job, std::uint32_t number,
                                    const std::vector<std::uint32_t>& lost) {
  const StageSpec& stage = job.spec.stages[number];
  const bool is_part = lost.size() < job.tasks[number].size();
  return fmt::format("{}; `cluster retry {} --stage {}{}` computes them again",
                     lost.size() > 1 ? fmt::format("; those of {} tasks are missing", lost.size())
                                     : input_note(stage, lost.front()),
                     job.spec.id.value(), stage.name,
                     is_part ? fmt::format(" --index {}", fmt::join(lost, " --index ")) : "");
}

Result<std::size_t> copy_outputs(const OutputAgents& agents, const JobRecord& job,
                                 std::uint32_t number, const std::string& directory, bool by_input,
                                 OmittedOutputs* omitted) {
  const StageSpec& stage = job.spec.stages[number];
  const JobTasks& tasks = job.tasks[number];
  const auto names =
      directories_of_inputs(by_input ? inputs_of_stage(stage) : std::vector<std::string>());
  std::size_t count = 0;
  std::set<AgentId> away;
  std::vector<std::uint32_t> lost;
  std::optional<Error> loss;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    const AgentId& agent = tasks[i].output->agent;
    if (!agent) continue;
    if (away.contains(agent)) {
      lost.push_back(i);
      continue;
    }
    const auto endpoint = agents.endpoints.find(agent);
    agentlib::StageCopyOptions options{
        .ask =
            [&](const std::optional<admin::AgentTarget>& at, wire::AdminBody request,
                std::function<void(Result<wire::AdminBody>)> on_answer) {
              agents.ask({agent, at->endpoint}, std::move(request)).then(std::move(on_answer));
            },
        .patience = agents.patience};
    // The copy then takes all links, like that of an agent.
    if (omitted != nullptr) options.has_outputs = [](const TaskKey&) { return false; };
    const std::string name = i < names.size() ? names[i] : std::to_string(i);
    const StageFiles from{
        .task = task_id_of(job.spec, {job.spec.id, number, i, tasks[i].attempt}).value(),
        .agent = endpoint == agents.endpoints.end() ? "" : to_string(endpoint->second),
        .path = tasks.size() > 1 || is_array(stage) ? fmt::format("{}/{}", stage.name, name)
                                                    : stage.name};
    auto copied = from.agent.empty()
                      ? Result<void>(Error{
                            Errc::not_found,
                            fmt::format("the outputs of task {} were on agent {}, which is gone",
                                        from.task, agent.value())})
                      : agentlib::copy_stage_files(
                            options, {.task = {jobs_framework(), TaskId()}, .sandbox = directory},
                            from, {.cancel = agents.cancel});
    if (copied && omitted != nullptr)
      copied = remove_outward_links(directory, from.path, omitted->links);
    if (copied) {
      ++count;
      continue;
    }
    Error error = copied.error();
    const bool is_away = from.agent.empty() || error.code == Errc::unreachable;
    if (!is_away && error.reason != reasons::outputs_removed) return error;
    if (is_away) away.insert(agent);
    if (lost.empty()) loss = std::move(error);
    lost.push_back(i);
    if (omitted == nullptr) break;
    agentlib::remove_own_tree(directory + "/" + from.path);
  }
  if (!loss) return count;
  loss->context += advice_for_lost_outputs(job, number, lost);
  if (omitted == nullptr || count == 0) return *loss;
  omitted->loss = loss->context;
  return count;
}

bool is_plain_in_file_name(std::string_view character, bool is_first) {
  if (character.size() > 1) return for_terminal(std::string(character)) == character;
  const char c = character.front();
  if (c == '.' || c == '-') return !is_first;
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         std::string_view("_+=,@").find(c) != std::string_view::npos;
}

}  // namespace

Result<std::size_t> download_outputs(const OutputAgents& agents, const JobRecord& job,
                                     std::size_t stage, const std::string& directory, bool by_input,
                                     OmittedOutputs* omitted) {
  if (std::ranges::all_of(job.tasks[stage],
                          [](const JobTask& task) { return task.output->agent.empty(); }))
    return std::size_t{0};
  const std::string& name = job.spec.stages[stage].name;
  const std::string target = directory + "/" + name;
  std::error_code error;
  if (std::filesystem::exists(target, error))
    return Error{Errc::already_exists, target + " exists; remove it, or choose another directory"};
  std::filesystem::create_directories(directory, error);
  if (error) return agentlib::system_error("create " + directory, error.value());
  std::string staging = directory + "/.partial-XXXXXX";
  if (::mkdtemp(staging.data()) == nullptr)
    return agentlib::system_error("write to " + directory, errno);
  auto count =
      copy_outputs(agents, job, static_cast<std::uint32_t>(stage), staging, by_input, omitted);
  if (count) std::filesystem::rename(staging + "/" + name, target, error);
  agentlib::remove_own_tree(staging);
  if (error) return agentlib::system_error("create " + target, error.value());
  return count;
}

std::vector<std::string> directories_of_inputs(const std::vector<std::string>& inputs) {
  constexpr std::size_t name_size_max = 200;
  std::vector<std::string> names;
  std::set<std::string> taken{""};  // In small letters, because some file systems ignore the case.
  for (std::string_view rest : inputs) {
    std::string name;
    while (!rest.empty() && name.size() < name_size_max) {
      const std::string_view next =
          rest.substr(0, std::max<std::size_t>(utf8_character_size(rest), 1));
      rest.remove_prefix(next.size());
      if (is_plain_in_file_name(next, name.empty())) {
        name += next;
      } else {
        for (const char c : next) name += fmt::format("%{:02X}", static_cast<unsigned char>(c));
      }
    }
    if (!rest.empty() || !taken.insert(lower_case(name)).second)
      name += fmt::format("~{}", names.size());
    names.push_back(std::move(name));
  }
  return names;
}

Result<void> sync_downloads(const std::string& directory) {
  const agentlib::OwnedFile file(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (file && ::syncfs(file.get()) == 0) return {};
  return agentlib::system_error("sync " + directory, errno);
}

}  // namespace cluster::transfers
