#include "adapters/mesos/ids.hpp"

#include <algorithm>
#include <charconv>

#include "base/task/framework_names.hpp"

namespace cluster::mesos {
namespace {

constexpr std::string_view escape = "_x";  // Followed by two hexadecimal digits.
constexpr std::string_view mark = "_x00";  // No id of Mesos contains the character 0.
constexpr std::string_view hexadecimal = "0123456789ABCDEF";
constexpr std::size_t id_length_max = 255;

bool is_allowed(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

// Returns the character that is encoded at the start of `text`.
std::optional<char> escaped(std::string_view text) {
  if (!text.starts_with(escape) || text.size() < 4) return std::nullopt;
  const std::size_t high = hexadecimal.find(text[2]);
  const std::size_t low = hexadecimal.find(text[3]);
  if (high == std::string_view::npos || low == std::string_view::npos) return std::nullopt;
  return static_cast<char>(high << 4 | low);
}

}  // namespace

std::string problem_of_id(std::string_view kind, std::string_view id) {
  if (id.empty()) return std::string(kind) + " must not be empty";
  if (id.size() > id_length_max) {
    return std::string(kind) + " must not be longer than 255 characters";
  }
  const bool is_bad =
      id == "." || id == ".." || std::ranges::any_of(id, [](char c) {
        return static_cast<unsigned char>(c) < ' ' || c == 0x7f || c == '/' || c == '\\';
      });
  if (!is_bad) return {};
  std::string shown(id);
  std::ranges::replace_if(
      shown, [](char c) { return static_cast<unsigned char>(c) < ' '; }, '?');
  return std::string(kind) + " '" + shown + "' contains invalid characters";
}

std::string to_cluster_id(std::string_view mesos_id) {
  std::string id;
  id.reserve(mesos_id.size());
  for (std::size_t i = 0; i < mesos_id.size(); ++i) {
    const char c = mesos_id[i];
    if (is_allowed(c) && !escaped(mesos_id.substr(i))) {
      id += c;
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    id.append(escape).append(1, hexadecimal[byte >> 4]).append(1, hexadecimal[byte & 15]);
  }
  return id;
}

std::string to_mesos_id(std::string_view cluster_id) {
  std::string id;
  id.reserve(cluster_id.size());
  for (std::size_t i = 0; i < cluster_id.size(); ++i) {
    const auto character = escaped(cluster_id.substr(i));
    id += character.value_or(cluster_id[i]);
    if (character) i += 3;
  }
  return id;
}

std::string executor_task_prefix(std::string_view executor_id) {
  return to_cluster_id(executor_id).append(mark);
}

std::string executor_task_id(std::string_view executor_id, std::string_view run) {
  return executor_task_prefix(executor_id).append(run);
}

std::optional<std::string> executor_id_of(std::string_view task_id) {
  const std::size_t end = task_id.rfind(mark);
  if (end == std::string_view::npos) return std::nullopt;
  return to_mesos_id(task_id.substr(0, end));
}

std::string volume_id(std::string_view role, std::string_view persistence_id) {
  return to_cluster_id(role).append(mark).append(to_cluster_id(persistence_id));
}

std::string persistence_id_of(std::string_view volume_id) {
  const std::size_t end = volume_id.rfind(mark);
  return to_mesos_id(end == std::string_view::npos ? volume_id
                                                   : volume_id.substr(end + mark.size()));
}

std::string operation_record_id(std::string_view framework, std::string_view operation_id) {
  return std::string(framework).append(mark).append(to_cluster_id(operation_id));
}

std::string operation_id_of(std::string_view record_id) { return persistence_id_of(record_id); }

std::string role_framework_prefix(std::string_view framework) {
  if (!project_of_framework(framework).empty()) return std::string(framework).append(mark);
  return std::string(mark).append(framework).append(mark);
}

std::string role_framework_id(std::string_view framework, std::string_view role) {
  return role_framework_prefix(framework).append(to_cluster_id(role));
}

bool names_framework(std::string_view mesos_id, std::string_view framework) {
  return to_mesos_id(framework) == mesos_id ||
         framework_id_in(project_of_framework(framework), to_cluster_id(mesos_id)) == framework;
}

std::string_view whole_framework_id(std::string_view framework) {
  if (!project_of_framework(framework).empty()) return framework.substr(0, framework.find(mark));
  if (!framework.starts_with(mark)) return framework;
  framework.remove_prefix(mark.size());
  return framework.substr(0, framework.find(mark));
}

}  // namespace cluster::mesos
