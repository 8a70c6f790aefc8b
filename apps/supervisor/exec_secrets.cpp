#include "exec_secrets.hpp"

#include <dirent.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/task/secret_placeholder.hpp"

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

// A value is not searched for further placeholders.
void fill_in_secrets(std::string& text, const std::vector<SecretPlace>& secrets) {
  for (std::size_t at = 0; (at = text.find(cluster::secret_placeholder_begin, at)) != text.npos;) {
    const std::string found = text.substr(at, text.find(')', at) + 1 - at);
    const auto secret = std::ranges::find(secrets, found, &SecretPlace::variable);
    if (found.empty() || secret == secrets.end()) {
      ++at;
    } else {
      text.replace(at, found.size(), secret->value);
      at += secret->value.size();
    }
  }
}

}  // namespace

bool add_secrets(LaunchOrder& order, const SecretTexts& secrets) {
  const auto missing = std::erase_if(
      order.secrets, [&](const SecretPlace& one) { return !secrets.contains(one.name); });
  for (SecretPlace& secret : order.secrets) secret.value = secrets.at(secret.name);
  // The name of the program is left out, because errors quote it.
  for (std::size_t i = 1; i < order.arguments.size(); ++i)
    fill_in_secrets(order.arguments[i], order.secrets);
  for (std::string& variable : order.environment) fill_in_secrets(variable, order.secrets);
  for (const SecretPlace& secret : order.secrets) {
    if (secret.variable.empty() || cluster::is_secret_placeholder(secret.variable)) continue;
    const std::string begin = secret.variable + "=";
    std::erase_if(order.environment,
                  [&](const std::string& variable) { return variable.starts_with(begin); });
    order.environment.push_back(begin + secret.value);
  }
  return missing == 0;
}

void keep_secrets_for_exec(const SecretTexts& secrets) {
  if (!secrets.empty()) write_all(::memfd_create(kept_secrets_name, MFD_CLOEXEC), encode(secrets));
}

void add_kept_secrets(LaunchOrder& order, pid_t task) {
  const auto stat = order.secrets.empty() ? std::nullopt : stat_of(task);
  if (!stat) return;
  const auto kept = read_kept_secrets(stat->parent);
  const SecretTexts values =
      kept ? decode_secrets(*kept) : secrets_in_environment(order, command_process(order, task));
  add_secrets(order, values);
}
