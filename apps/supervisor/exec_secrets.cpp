#include "exec_secrets.hpp"

#include <dirent.h>
#include <sys/mman.h>
#include <unistd.h>

#include <optional>
#include <string_view>

using namespace cluster::agentlib;

namespace {

constexpr const char* kept_secrets_name = "exec-secrets";

std::optional<std::string> read_kept_secrets(pid_t supervisor) {
  const std::string files = "/proc/" + std::to_string(supervisor) + "/fd/";
  DIR* const directory = ::opendir(files.c_str());
  if (directory == nullptr) return std::nullopt;
  std::optional<std::string> text;
  while (const dirent* entry = ::readdir(directory)) {
    char target[64] = {};
    if (::readlinkat(::dirfd(directory), entry->d_name, target, sizeof target - 1) > 0 &&
        std::string_view(target).starts_with(std::string("/memfd:") + kept_secrets_name)) {
      text = read_file(files + entry->d_name);
    }
  }
  ::closedir(directory);
  return text;
}

// Supervisors of earlier versions keep no secrets.
SecretTexts secrets_in_environment(const LaunchOrder& order, pid_t command) {
  const std::string environment =
      '\0' + read_file("/proc/" + std::to_string(command) + "/environ").value_or("");
  SecretTexts values;
  for (const SecretPlace& secret : order.secrets) {
    const std::string begin = '\0' + secret.variable + '=';
    const std::size_t at = environment.find(begin);
    if (at != std::string::npos) values[secret.name] = environment.c_str() + at + begin.size();
  }
  return values;
}

}  // namespace

void keep_secrets_for_exec(const SecretTexts& secrets) {
  if (!secrets.empty()) write_all(::memfd_create(kept_secrets_name, MFD_CLOEXEC), encode(secrets));
}

std::vector<std::string> secret_variables(const LaunchOrder& order, pid_t task) {
  const auto stat = order.secrets.empty() ? std::nullopt : stat_of(task);
  if (!stat) return {};
  const auto kept = read_kept_secrets(stat->parent);
  const SecretTexts values =
      kept ? decode_secrets(*kept) : secrets_in_environment(order, command_process(order, task));
  std::vector<std::string> variables;
  for (const SecretPlace& secret : order.secrets) {
    const auto value = values.find(secret.name);
    if (secret.variable.empty() || value == values.end()) continue;
    variables.push_back(secret.variable + "=" + value->second);
  }
  return variables;
}
