#include "agentlib/process/sandbox_keeper.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <vector>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/process/output_file.hpp"
#include "agentlib/process/output_limiter.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

// For readers that follow a task to its end.
constexpr std::chrono::seconds output_age_min{10};
// A failure's output keeps this much of its end: in whole blocks of the disk, and for so many
// times the age of other sandboxes.
constexpr off_t end_size = 16 * 1024;
constexpr std::size_t ended_outputs_max = 4;  // A task may have thousands of files with such names.
constexpr std::size_t ends_per_sandbox = 5;   // For each sandbox that may be kept.
constexpr int end_age_factor = 30;
constexpr std::chrono::hours needed_age_min{24};
constexpr const char* failed_file = "failed";  // In the task's directory: it has failed.
constexpr const char* only_end = "end";        // In that file: only the end of its output is left.

void keep_output_only(const std::string& sandbox, const SandboxKeeper::Remove& remove) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(sandbox, error), last; !error && at != last;
       at.increment(error)) {
    if (!is_output_name(at->path().filename().string())) remove(at->path().string());
  }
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
void keep_end_of_output(const std::string& sandbox, const std::string& name,
                        const SandboxKeeper::Remove& remove) {
  const auto newest = keep_end(sandbox, name, end_size);
  if (!newest) remove(sandbox + "/" + name);
  const off_t missing = std::max<off_t>(end_size - newest.value_or(0), 0);
  const std::vector<OutputPart> parts = list_output_parts(sandbox, name);
  for (const OutputPart& part : parts) {
    const std::filesystem::path path(part.path);
    const bool stays = &part == &parts.back() &&
                       keep_end(path.parent_path().string(), path.filename().string(), missing);
    if (!stays) remove(part.path);
  }
}

void remove_output(const std::string& sandbox, const std::string& name,
                   const SandboxKeeper::Remove& remove) {
  for (const OutputPart& part : list_output_parts(sandbox, name)) remove(part.path);
  remove(sandbox + "/" + name);
}

void keep_ends_only(const std::string& sandbox, const SandboxKeeper::Remove& remove) {
  std::error_code error;
  // The sandbox's time is that of the task's end.
  const auto changed = std::filesystem::last_write_time(sandbox, error);
  keep_output_only(sandbox, remove);
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator at(sandbox, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (is_output_name(name)) names.push_back(name);
  }
  // The output of the task's own command matters most.
  const auto is_of_container = [](const std::string& name) {
    return name != "stdout" && name != "stderr";
  };
  std::sort(names.begin(), names.end(), [&](const std::string& a, const std::string& b) {
    return std::pair(is_of_container(a), a) < std::pair(is_of_container(b), b);
  });
  for (std::size_t i = 0; i < names.size(); ++i) {
    (i < ended_outputs_max ? keep_end_of_output : remove_output)(sandbox, names[i], remove);
  }
  std::filesystem::last_write_time(sandbox, changed, error);
}

}  // namespace

void SandboxKeeper::insert(Queue& queue, Kept kept) {
  const auto after =
      std::upper_bound(queue.begin(), queue.end(), kept.ended_at,
                       [](Clock::time_point at, const Kept& one) { return at < one.ended_at; });
  queue.insert(after, std::move(kept));
}

void SandboxKeeper::add(const TaskKey& key, Clock::time_point ended_at, bool has_failed) {
  const std::string directory = task_directory(directory_, key);
  // Later tasks of other roles may have the same user.
  static_cast<void>(close_task_directory(directory));
  std::optional<std::string> mark;
  if (has_failed) {
    write_file(directory, failed_file, "", {});
  } else {
    mark = read_file(directory + "/" + failed_file);
  }
  const Kept kept{.ended_at = ended_at, .key = key, .has_failed = has_failed || mark};
  if (!kept.has_failed && !read_stage_outputs(directory).empty()) return insert(needed_, kept);
  insert(mark == only_end ? ends_ : kept_, kept);
}

void SandboxKeeper::drop(const TaskKey& key) {
  for (Queue* queue : {&kept_, &ends_, &needed_}) {
    std::erase_if(*queue, [&](const Kept& kept) { return kept.key == key; });
  }
}

void SandboxKeeper::collect(Clock::time_point now) {
  while (!needed_.empty() && needed_.front().ended_at + needed_age_min <= now) {
    insert(kept_, needed_.front());
    needed_.pop_front();
  }
  while (!kept_.empty() && kept_.front().ended_at + age_max_ <= now) {
    reduce(std::next(kept_.begin()), remove_);
  }
  while (kept_.size() > kept_max_) {
    // Among many failures, a new success stays for a while, because somebody may still read it.
    const std::size_t older = (kept_.size() + 1) / 2;
    reduce(kept_.begin() + static_cast<std::ptrdiff_t>(older), remove_);
  }
  while (!ends_.empty() && (ends_.size() > ends_per_sandbox * kept_max_ ||
                            ends_.front().ended_at + end_age_factor * age_max_ <= now)) {
    remove(ends_.front(), remove_);
    ends_.pop_front();
  }
}

void SandboxKeeper::make_room(Clock::time_point now, const std::function<bool()>& has_room) {
  for (Kept& kept : kept_) {
    if (kept.has_output_only) continue;
    if (has_room()) return;
    forget_stage_outputs(task_directory(directory_, kept.key));
    keep_output_only(sandbox_directory(directory_, kept.key), delete_now);
    kept.has_output_only = true;
  }
  const auto is_recent = [now](const Kept& kept) { return kept.ended_at + output_age_min > now; };
  while (!kept_.empty() && !is_recent(kept_.front()) && !has_room()) {
    reduce(std::find_if(kept_.begin(), kept_.end(), is_recent), delete_now);
  }
  while (!ends_.empty() && !is_recent(ends_.front()) && !has_room()) {
    remove(ends_.front(), delete_now);
    ends_.pop_front();
  }
  while (!needed_.empty() && !is_recent(needed_.front()) && !has_room()) {
    remove(needed_.front(), delete_now);
    needed_.pop_front();
  }
}

void SandboxKeeper::delete_now(const std::string& path) { remove_tree(path); }

void SandboxKeeper::reduce(Queue::iterator end, const Remove& remove_now) {
  auto next = std::find_if(kept_.begin(), end, [](const Kept& kept) { return !kept.has_failed; });
  if (next == end) next = kept_.begin();
  const Kept kept = *next;
  kept_.erase(next);
  if (!kept.has_failed) return remove(kept, remove_now);
  keep_ends_only(sandbox_directory(directory_, kept.key), remove_now);
  write_file(task_directory(directory_, kept.key), failed_file, only_end, {});
  insert(ends_, kept);
}

void SandboxKeeper::remove(const Kept& kept, const Remove& remove) const {
  const std::string directory = task_directory(directory_, kept.key);
  forget_stage_outputs(directory);
  remove(directory);
  // Removes the framework's directory if this was its last task.
  ::rmdir(std::filesystem::path(directory).parent_path().c_str());
}

}  // namespace cluster::agentlib
