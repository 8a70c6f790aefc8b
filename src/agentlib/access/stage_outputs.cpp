#include "agentlib/access/stage_outputs.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>

#include "agentlib/container/plan.hpp"
#include "api/model/lost_outputs.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

std::string place_of_list(const std::string& task) { return task + "/" + stage_outputs_file; }
std::string sandbox_of(const std::string& task) { return task + "/sandbox"; }

std::string problem_of_file(int sandbox, const std::string& path) {
  const std::string what = "the output \"" + path + "\" ";
  const int file = open_below(sandbox, path, O_PATH);
  if (file < 0) {
    if (errno == ENOENT || errno == ENOTDIR) return what + "is missing from the task's sandbox";
    if (errno == EXDEV) return what + "is a link that leads out of the task's sandbox";
    return what + "cannot be opened: " + std::strerror(errno);
  }
  struct stat info {};
  const bool is_known = ::fstat(file, &info) == 0;
  ::close(file);
  if (is_known && (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode))) return {};
  return what + "is neither a file nor a directory";
}

// Expands patterns as a shell does; "**" stands for any number of directories.
class OutputMatcher {
 public:
  explicit OutputMatcher(int sandbox) : sandbox_(sandbox) {}

  // Returns what is wrong, or "". A path that exists is no pattern.
  std::string add(const std::string& path) {
    std::string problem = problem_of_file(sandbox_, path);
    if (problem.empty()) paths_.insert(path);
    if (problem.empty() || path.find_first_of("*?[") == path.npos) return problem;
    has_match_ = false;
    match("", path == "**" || path.ends_with("/**") ? path.substr(0, path.size() - 1) : path);
    const std::string what = "the output \"" + path + "\" ";
    if (entries_ > entries_max)
      return what + "has to look at over " + std::to_string(entries_max) +
             " files; name their directory instead";
    return has_match_ ? "" : what + "matches no file in the task's sandbox";
  }

  // Leaves out what is within another of the paths.
  std::vector<std::string> paths() const {
    std::vector<std::string> outermost;
    for (const std::string& path : paths_) {
      std::size_t slash = path.find('/');
      while (slash != path.npos && !paths_.contains(path.substr(0, slash)))
        slash = path.find('/', slash + 1);
      if (slash == path.npos) outermost.push_back(path);
    }
    return outermost;
  }

 private:
  static constexpr std::size_t entries_max = 100'000;

  // `directory` is empty or ends with a slash.
  void match(const std::string& directory, const std::string& pattern) {
    const std::size_t slash = pattern.find('/');
    const std::string first = pattern.substr(0, slash);
    const bool is_deep = first == "**" && slash != pattern.npos;
    if (is_deep && ++entries_ <= entries_max) match(directory, pattern.substr(slash + 1));
    for (const std::string& name : names_in(directory, first)) {
      const std::string path = directory + name;
      struct stat info {};
      if (is_deep) {
        const bool is_known = ::fstatat(sandbox_, path.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0;
        if (is_known && S_ISDIR(info.st_mode)) match(path + "/", pattern);
      } else if (slash != pattern.npos) {
        match(path + "/", pattern.substr(slash + 1));
      } else if (problem_of_file(sandbox_, path).empty()) {
        has_match_ = true;
        paths_.insert(path);
      }
    }
  }

  std::vector<std::string> names_in(const std::string& directory, const std::string& pattern) {
    std::vector<std::string> names;
    const int file = open_below(sandbox_, directory + ".", O_RDONLY | O_DIRECTORY);
    DIR* entries = file < 0 ? nullptr : ::fdopendir(file);
    if (entries == nullptr) return names;
    for (const dirent* entry = nullptr;
         ++entries_ <= entries_max && (entry = ::readdir(entries)) != nullptr;) {
      const std::string name = entry->d_name;
      // The task has not made these.
      const bool is_of_agent =
          directory.empty() && (name == "inputs" || name == "stdout" || name == "stderr");
      if (name == "." || name == ".." || (is_of_agent && name != pattern)) continue;
      if (::fnmatch(pattern.c_str(), name.c_str(), FNM_PERIOD) == 0) names.push_back(name);
    }
    ::closedir(entries);
    return names;
  }

  int sandbox_;
  std::set<std::string> paths_;
  std::size_t entries_ = 0;
  bool has_match_ = false;
};

bool has_stage_outputs(const std::string& task) {
  const std::vector<std::string> paths = read_stage_outputs(task);
  const int sandbox = ::open(sandbox_of(task).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (sandbox < 0) return false;
  const bool has_all = std::ranges::all_of(
      paths, [&](const std::string& path) { return problem_of_file(sandbox, path).empty(); });
  ::close(sandbox);
  return has_all && !paths.empty();
}

}  // namespace

int list_stage_outputs(const std::string& task, const std::vector<std::string>& paths) {
  std::string text;
  for (const std::string& path : paths) put_field(text, "path", path);
  return write_file(task, stage_outputs_file, text, {});
}

std::vector<std::string> read_stage_outputs(const std::string& task) {
  const std::string text = read_file(place_of_list(task)).value_or("");
  std::vector<std::string> paths;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == "path") paths.emplace_back(value);
  }
  return paths;
}

void forget_stage_outputs(const std::string& task) { ::unlink(place_of_list(task).c_str()); }

std::string check_stage_outputs(const std::string& task) {
  const std::vector<std::string> paths = read_stage_outputs(task);
  if (paths.empty()) return {};
  const int sandbox = ::open(sandbox_of(task).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  OutputMatcher matcher(sandbox);
  std::string problem;
  for (const std::string& path : paths) {
    if (problem.empty()) problem = matcher.add(path);
  }
  const auto is_pattern = [](const std::string& path) {
    return path.find_first_of("*?[") != path.npos;
  };
  if (problem.empty() && std::ranges::any_of(paths, is_pattern)) {
    const int code = list_stage_outputs(task, matcher.paths());
    if (code != 0) problem = std::string("its outputs cannot be listed: ") + std::strerror(code);
  }
  if (sandbox >= 0) ::close(sandbox);
  ::utimensat(AT_FDCWD, place_of_list(task).c_str(), nullptr, 0);
  return problem;
}

bool send_stage_outputs(const std::string& task, int out, const Complaint& complain) {
  const std::vector<std::string> paths = read_stage_outputs(task);
  const bool is_complete = !paths.empty() && send_parts(sandbox_of(task), paths, out, complain);
  if (has_stage_outputs(task)) return is_complete;
  complain(outputs_not_kept);
  return false;
}

bool send_from_sandbox(const std::string& task, std::string path, int out,
                       const Complaint& complain) {
  for (const std::string& root : {sandbox_of(task), std::string(sandbox_in_image)}) {
    if (path == root || path.starts_with(root + "/")) path.replace(0, root.size(), ".");
  }
  const bool is_complete = send_below(sandbox_of(task), path, out, complain);
  if (!is_complete) {
    complain(::access(sandbox_of(task).c_str(), F_OK) == 0
                 ? "the task has ended, so only the files of its sandbox are left"
                 : outputs_not_kept);
  }
  return is_complete;
}

}  // namespace cluster::agentlib
