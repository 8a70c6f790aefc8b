#include "completion.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <set>
#include <thread>

#include "candidates.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/project_names.hpp"
#include "contexts.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration completion_timeout = std::chrono::seconds(1);

// Expands a leading ~, $NAME or ${NAME}, which the shell has not done yet.
std::string with_variable_expanded(const std::string& word) {
  const std::size_t end = std::min(word.find('/'), word.size());
  std::string name = word.substr(0, end);
  if (name != "~" && !name.starts_with('$')) return word;
  std::erase_if(name, [](char c) { return c == '$' || c == '{' || c == '}'; });
  const char* value = std::getenv(name == "~" ? "HOME" : name.c_str());
  return value == nullptr ? word : value + word.substr(end);
}

ConnectOptions connection_of(const Candidates& found) {
  const auto value = [&found](const char* option) {
    const auto given = found.given.find(option);
    return given == found.given.end() ? std::string() : with_variable_expanded(given->second);
  };
  return {.security = {.directory = value("--certs"),
                       .chain = value("--cert"),
                       .key = value("--key"),
                       .authorities = value("--ca"),
                       .insecure = found.given.contains("--insecure")},
          .masters = value("--masters"),
          .socket = value("--socket"),
          .directory = value("--dir"),
          .token = value("--token"),
          .context = value("--context"),
          .project = value("--project")};
}

std::set<std::string> names_in_cluster(const Client& client, Names kind, const std::string& job) {
  std::set<std::string> names;
  const auto add = [&names](auto op, auto... name_of) {
    const auto records = op.get();
    if (!records) return;
    for (const auto& record : *records) (names.insert(std::invoke(name_of, record)), ...);
  };
  const auto id_of = [](const auto& record) { return record.id.value(); };
  switch (kind) {
    case Names::contexts:
    case Names::files:
    case Names::directories: break;
    case Names::services: add(client.service_api().list(), &ServiceInfo::name); break;
    case Names::jobs:
      if (const auto found = client.job_api().search({.ended_max = 1000}).get()) {
        for (const JobInfo& one : found->jobs) names.insert({one.id, one.name});
      }
      break;
    case Names::schedules: add(client.schedule_api().list(), &ScheduleInfo::name); break;
    case Names::tasks:
      add(client.task_api().list({.ended_max = 100, .allow_missing = true}), &TaskInfo::id);
      break;
    case Names::agents: add(client.agent_api().list(), id_of, &AgentInfo::hostname); break;
    case Names::frameworks: add(client.framework_api().list(), id_of); break;
    case Names::roles: add(client.role_api().list(), &RoleInfo::name); break;
    case Names::reservations:
      add(client.role_api().list_reservations(), &AgentReservation::name);
      break;
    case Names::secrets: add(client.secret_api().list(), &SecretInfo::name); break;
    case Names::tokens: add(client.access_api().list_tokens(), &TokenInfo::id); break;
    case Names::volumes:
      if (const auto list = client.volume_api().list().get()) {
        for (const VolumeInfo& volume : list->volumes) names.insert(volume.name);
      }
      break;
    case Names::stages:
      if (job.empty()) break;
      if (const auto info = client.job_api().get(job).get()) {
        for (const StageInfo& stage : info->stages) names.insert(stage.name);
      }
      break;
    case Names::members:
      if (const auto list = client.master_api().members().get()) {
        for (const MemberInfo& member : list->members)
          names.insert(std::to_string(member.id.value()));
      }
      break;
  }
  return names;
}

// Other users choose these names, so a name that needs quotes must not reach the command line.
bool is_plain_word(std::string name) {
  if (!name.starts_with(project_separator)) std::ranges::replace(name, project_separator, '_');
  return shell_word(name) == name && !name.starts_with('-') &&
         name.find_first_of(":=@") == std::string::npos;
}

// Writes each line at once, so that the time limit does not cut a name.
void print_candidate(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

int cmd_completion(const std::string& shell) {
  constexpr std::string_view placeholder = "@program@";
  std::string script(completion_script(shell));
  const std::string name = called_name();
  for (auto at = script.find(placeholder); at != std::string::npos;
       at = script.find(placeholder, at + name.size())) {
    script.replace(at, placeholder.size(), name);
  }
  std::fputs(script.c_str(), stdout);
  return 0;
}

}  // namespace

int print_completions(std::string_view line) {
  Candidates found = candidates_for(describe_program(), line);
  for (const auto& [word, help] : found.words)
    print_candidate(help.empty() ? word : word + "\t" + help);
  if (std::erase(found.names, Names::files) > 0) print_candidate(":files");
  if (std::erase(found.names, Names::directories) > 0) print_candidate(":directories");
  if (std::erase(found.names, Names::contexts) > 0) {
    std::vector<std::string> names = Contexts::names();
    names.emplace_back(Contexts::local);
    for (const std::string& name : names) {
      if (name.starts_with(found.prefix)) print_candidate(name);
    }
  }
  if (found.names.empty()) return 0;

  // The timeout of a call would not cover a name server or a file system that hangs.
  std::thread([] {
    std::this_thread::sleep_for(completion_timeout);
    std::_Exit(0);
  }).detach();
  const auto client = CliClient::open(connection_of(found));
  if (!client) return 0;
  for (const Names kind : found.names) {
    const std::set<std::string> all = names_in_cluster(**client, kind, found.given["job"]);
    const bool is_one_project = std::ranges::all_of(all, [&](const std::string& name) {
      return project_of_name(name) == project_of_name(*all.begin());
    });
    for (std::string name : all) {
      if (is_one_project && !name.starts_with(found.prefix))
        name = std::string(unqualified_name(name));
      if (name.starts_with(found.prefix) && is_plain_word(name)) print_candidate(name);
    }
  }
  return 0;
}

void add_completion(CliCommand program) {
  const auto shell = std::make_shared<std::string>();
  const CliCommand command = program.add("completion", "Print the completion script for a shell",
                                         [shell] { return cmd_completion(*shell); });
  command.option("shell", *shell, "The shell").one_of({"bash", "zsh", "fish"}).required();
  command.footer(
      "Examples:\n"
      "  eval \"$(cluster completion bash)\"   # in ~/.bashrc\n"
      "  eval \"$(cluster completion zsh)\"    # in ~/.zshrc, after compinit\n"
      "  cluster completion fish | source    # in ~/.config/fish/config.fish\n\n"
      "The packages install these scripts. Names of services, jobs, agents and other objects are\n"
      "offered if the cluster responds within a second.");
}

}  // namespace cluster::app
