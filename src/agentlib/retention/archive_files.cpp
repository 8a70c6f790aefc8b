#include "agentlib/retention/archive_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/process/output_file.hpp"
#include "agentlib/process/output_limiter.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr off_t end_size = 16 * 1024;  // It is rounded up to whole blocks of the disk.
// A task may have thousands of files with the names of outputs.
constexpr std::size_t archived_outputs_max = 128;
constexpr std::size_t ended_outputs_max = 4;

// The logs of the task's own command come first.
std::vector<std::string> output_names_in(const std::string& sandbox) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(sandbox, error), last; !error && at != last;
       at.increment(error)) {
    std::string name = at->path().filename().string();
    std::error_code ignored;
    if (is_output_name(name) && !at->is_symlink(ignored) && at->is_regular_file(ignored))
      names.push_back(std::move(name));
  }
  std::ranges::sort(names, {}, [](const std::string& name) {
    return std::pair(name != "stdout" && name != "stderr", std::string_view(name));
  });
  names.resize(std::min(names.size(), archived_outputs_max));
  return names;
}

// Releases all but the last `size` bytes of a file. Offsets do not change. Returns the file's size,
// or none if it cannot be made small.
std::optional<off_t> keep_end(const std::string& directory, const std::string& name, off_t size) {
  const auto file = OutputFile::open(directory, name.c_str(), O_RDWR);
  if (!file) return std::nullopt;
  const off_t block = std::max<off_t>(file->block_size(), 1);
  const off_t begin = (file->size() - size) / block * block;
  if (begin > 0 && release_blocks(file->descriptor(), 0, begin) != 0) return std::nullopt;
  return file->size();
}

// Keeps the end of an output, which may be in the last of its full files. That file stays in any
// case, because its name says at which offset the newest one begins.
void keep_end_of_output(const std::string& sandbox, const std::string& name) {
  const auto newest = keep_end(sandbox, name, end_size);
  if (!newest) remove_tree(sandbox + "/" + name);
  const off_t missing = std::max<off_t>(end_size - newest.value_or(0), 0);
  const std::vector<OutputPart> parts = list_output_parts(sandbox, name);
  for (const OutputPart& part : parts) {
    const std::filesystem::path path(part.path);
    const bool stays = &part == &parts.back() &&
                       keep_end(path.parent_path().string(), path.filename().string(), missing);
    if (!stays) remove_tree(part.path);
  }
}

void remove_output(const std::string& sandbox, const std::string& name) {
  for (const OutputPart& part : list_output_parts(sandbox, name)) remove_tree(part.path);
  remove_tree(sandbox + "/" + name);
}

}  // namespace

std::string archived_log_directory(const std::string& agent_directory, const TaskKey& key) {
  return archived_logs_directory(agent_directory) + "/" + key.framework.value() + "/" +
         key.task.value();
}

std::string output_directory(const std::string& agent_directory, const TaskKey& key) {
  const std::string archived = archived_log_directory(agent_directory, key);
  const std::string mark = task_directory(agent_directory, key) + "/" + logs_moved_file;
  const bool has_moved = ::access(archived.c_str(), F_OK) == 0 || ::access(mark.c_str(), F_OK) == 0;
  return has_moved ? archived + "/sandbox" : sandbox_directory(agent_directory, key);
}

std::string encode_log_record(const ArchivedLog& log) {
  std::string text;
  put_field(text, "role", log.role);
  if (log.has_failed) put_field(text, "failed", "");
  if (log.is_tail) put_field(text, "tail", "");
  put_field(text, "ended", std::to_string(log.ended_at.time_since_epoch().count()));
  put_field(text, "bytes", std::to_string(log.bytes));
  return text;
}

std::optional<ArchivedLog> decode_log_record(const TaskKey& key, std::string_view text) {
  ArchivedLog log{.key = key};
  std::int64_t ended = -1;
  FieldReader fields(text);
  for (std::string_view name, value; fields.next(name, value);) {
    if (name == "role") log.role = value;
    if (name == "failed") log.has_failed = true;
    if (name == "tail") log.is_tail = true;
    if (name == "ended" && !parse_number(value, ended)) return std::nullopt;
    if (name == "bytes" && !parse_number(value, log.bytes)) return std::nullopt;
  }
  if (ended < 0 || log.bytes == 0) return std::nullopt;
  log.ended_at = WallTime(std::chrono::milliseconds(ended));
  return log;
}

std::optional<ArchivedLog> read_log_record(const std::string& agent_directory, const TaskKey& key) {
  const auto text = read_file(archived_log_directory(agent_directory, key) + "/" + log_record_file);
  return decode_log_record(key, text.value_or(""));
}

LogGaps read_log_gaps(const std::string& agent_directory) {
  const auto text = read_file(log_archive_directory(agent_directory) + "/" + log_gaps_file);
  return LogGaps::decode(text.value_or(""));
}

bool link_outputs(const std::string& task_directory, const std::string& target) {
  if (::mkdir(target.c_str(), 0700) != 0 || ::mkdir((target + "/sandbox").c_str(), 0700) != 0)
    return false;
  std::vector<std::string> paths;
  for (const std::string& name : output_names_in(task_directory + "/sandbox"))
    paths.push_back("/sandbox/" + name);
  // These are "stdout.times" and "stdout.0-16777216".
  std::error_code error;
  for (std::filesystem::directory_iterator at(task_directory, error), last; !error && at != last;
       at.increment(error)) {
    std::error_code ignored;
    if (is_output_name(at->path().stem().string()) && at->is_regular_file(ignored))
      paths.push_back("/" + at->path().filename().string());
  }
  return std::ranges::all_of(paths, [&](const std::string& path) {
    const std::string from = task_directory + path;
    const std::string to = target + path;
    // The file system or the file's owner may rule out a link.
    return ::link(from.c_str(), to.c_str()) == 0 || std::rename(from.c_str(), to.c_str()) == 0;
  });
}

void cut_to_tails(const std::string& log_directory) {
  const std::string sandbox = log_directory + "/sandbox";
  const std::vector<std::string> names = output_names_in(sandbox);
  for (std::size_t i = 0; i < names.size(); ++i)
    (i < ended_outputs_max ? keep_end_of_output : remove_output)(sandbox, names[i]);
}

}  // namespace cluster::agentlib
