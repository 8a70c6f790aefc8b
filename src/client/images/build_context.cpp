#include "client/images/build_context.hpp"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <ranges>
#include <set>
#include <sstream>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::transfers {
namespace {

// Returns a path without "/", "." or ".." at its ends. The context itself is empty.
std::string path_in_context(const std::string& text) {
  std::string path = std::filesystem::path("/" + text).lexically_normal().relative_path().string();
  if (path.ends_with('/')) path.pop_back();
  return path;
}

// Only "**" matches across directories.
bool matches_pattern(std::string_view pattern, std::string_view path) {
  if (pattern.empty()) return path.empty();
  if (pattern.starts_with('*')) {
    const bool is_deep = pattern.starts_with("**");
    const bool takes_directories = pattern.starts_with("**/");
    pattern.remove_prefix(takes_directories ? 3 : is_deep ? 2 : 1);
    for (std::size_t at = 0; at <= path.size(); ++at) {
      const bool is_after_slash = at > 0 && path[at - 1] == '/';
      if (is_after_slash && !is_deep) break;
      if ((!takes_directories || at == 0 || is_after_slash) &&
          matches_pattern(pattern, path.substr(at)))
        return true;
    }
    return false;
  }
  if (path.empty()) return false;
  std::size_t size = pattern.starts_with('\\') && pattern.size() > 1 ? 2 : 1;
  if (pattern.starts_with('[') && pattern.find(']', 2) != pattern.npos)
    size = pattern.find(']', 2) + 1;
  const std::array<char, 2> letter{path.front(), '\0'};
  const bool is_match = size == 1 && pattern.front() != '?'
                            ? pattern.front() == path.front()
                            : ::fnmatch(std::string(pattern.substr(0, size)).c_str(), letter.data(),
                                        FNM_PATHNAME) == 0;
  return is_match && matches_pattern(pattern.substr(size), path.substr(1));
}

bool matches_path_or_parent(std::string_view pattern, std::string_view path) {
  for (std::size_t end = path.find('/'); end != path.npos; end = path.find('/', end + 1)) {
    if (matches_pattern(pattern, path.substr(0, end))) return true;
  }
  return matches_pattern(pattern, path);
}

// True if the pattern may match something below the directory.
bool leads_into(std::string_view pattern, std::string_view directory) {
  for (std::size_t end = pattern.find('/'); end != pattern.npos; end = pattern.find('/', end + 1)) {
    if (matches_pattern(pattern.substr(0, end), directory)) return true;
  }
  return pattern.find("**") != pattern.npos;
}

Result<void> copy_and_sum(const std::string& from, const std::string& to, Sha256& sum) {
  const agentlib::OwnedFile source(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!source) return agentlib::system_error("read " + from, errno);
  const agentlib::OwnedFile copy(::open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!copy) return agentlib::system_error("create " + to, errno);
  Sha256 own;
  std::vector<char> buffer(1 << 16);
  for (ssize_t count = 0; (count = ::read(source.get(), buffer.data(), buffer.size())) != 0;) {
    if (count < 0) return agentlib::system_error("read " + from, errno);
    const std::string_view part(buffer.data(), static_cast<std::size_t>(count));
    own.add(part);
    if (const int code = agentlib::write_all(copy.get(), part))
      return agentlib::system_error("write " + to, code);
  }
  sum.add(own.hex());
  return {};
}

}  // namespace

struct BuildContext::Walk {
  std::vector<std::string> patterns;  // None: all files are wanted.
  std::vector<Entry> entries{};
  bool has_linked_source = false;
};

BuildContext::BuildContext(std::string directory, const std::string& ignore_file)
    : directory_(std::move(directory)) {
  std::optional<std::string> text;
  for (const std::string& file :
       {ignore_file, directory_ + "/.containerignore", directory_ + "/.dockerignore"}) {
    std::error_code ignored;
    if (!text) text = agentlib::read_file(std::filesystem::canonical(file, ignored).string());
  }
  std::istringstream lines(text.value_or(""));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("\xEF\xBB\xBF")) line.erase(0, 3);
    if (line.starts_with('#')) continue;
    line.erase(line.find_last_not_of(" \t\r") + 1);
    line.erase(0, line.find_first_not_of(" \t"));
    const bool is_exception = line.starts_with('!');
    if (is_exception) line.erase(0, line.find_first_not_of(" \t", 1));
    if (std::string pattern = path_in_context(line); !pattern.empty())
      rules_.push_back({std::move(pattern), is_exception});
  }
}

bool BuildContext::is_ignored(std::string_view path) const {
  for (const Rule& rule : rules_ | std::views::reverse) {
    if (matches_path_or_parent(rule.pattern, path)) return !rule.is_exception;
  }
  return false;
}

bool BuildContext::may_have_exceptions(const std::string& directory) const {
  return std::ranges::any_of(rules_, [&](const Rule& rule) {
    return rule.is_exception && leads_into(rule.pattern, directory);
  });
}

Result<std::vector<BuildContext::Entry>> BuildContext::list(
    const std::vector<std::string>& sources) const {
  Walk walk;
  for (const std::string& source : sources) walk.patterns.push_back(path_in_context(source));
  const auto may_be_all = [](const std::string& pattern) {
    return pattern.empty() || pattern.find('$') != pattern.npos;
  };
  if (std::ranges::any_of(walk.patterns, may_be_all)) walk.patterns.clear();
  if (auto done = visit("", walk); !done) return done.error();
  // The link may lead anywhere in the context.
  return walk.has_linked_source ? list({}) : std::move(walk.entries);
}

Result<void> BuildContext::visit(const std::string& directory, Walk& walk) const {
  std::set<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory_ + "/" + directory, error), last;
       !error && at != last; at.increment(error)) {
    paths.insert(directory + at->path().filename().string());
  }
  if (error) return agentlib::system_error("read " + directory_ + "/" + directory, error.value());
  for (const std::string& path : paths) {
    const auto is_any = [&](auto matches) {
      return std::ranges::any_of(walk.patterns,
                                 [&](const std::string& one) { return matches(one, path); });
    };
    const bool is_wanted = walk.patterns.empty() || is_any(matches_path_or_parent);
    if (!is_wanted && !is_any(leads_into)) continue;
    struct stat info {};
    if (::lstat((directory_ + "/" + path).c_str(), &info) != 0) continue;  // It was just removed.
    const bool is_directory = S_ISDIR(info.st_mode);
    const bool is_left_out = is_ignored(path);
    if (is_left_out && !(is_directory && may_have_exceptions(path))) continue;
    if (S_ISLNK(info.st_mode) && (!is_wanted || is_any(matches_pattern)))
      walk.has_linked_source = true;
    if (!is_directory && !(is_wanted && (S_ISREG(info.st_mode) || S_ISLNK(info.st_mode)))) continue;
    walk.entries.push_back({path, info.st_mode});
    if (!is_directory) continue;
    const std::size_t count = walk.entries.size();
    if (auto done = visit(path + "/", walk); !done) return done;
    if (is_left_out && walk.entries.size() == count) walk.entries.pop_back();
  }
  return {};
}

Result<std::string> BuildContext::copy(const std::vector<Entry>& entries,
                                       const std::string& to) const {
  if (::mkdir(to.c_str(), 0700) != 0 || ::chmod(to.c_str(), 0755) != 0)
    return agentlib::system_error("create " + to, errno);
  Sha256 sum;
  for (const auto& [path, mode] : entries) {
    const std::string source = directory_ + "/" + path;
    const std::string target = to + "/" + path;
    sum.add(path + '\0' + std::to_string(mode) + '\0');
    std::error_code error;
    if (S_ISDIR(mode)) {
      std::filesystem::create_directory(target, error);
    } else if (S_ISLNK(mode)) {
      sum.add(std::filesystem::read_symlink(source, error).string() + '\0');
      std::filesystem::copy_symlink(source, target, error);
    } else if (auto copied = copy_and_sum(source, target, sum); !copied) {
      return copied.error();
    }
    if (error) return agentlib::system_error("create " + target, error.value());
  }
  // A directory's mode may forbid its children, and they would change its time.
  for (const auto& [path, mode] : entries | std::views::reverse) {
    const std::string target = to + "/" + path;
    if (!S_ISLNK(mode) && ::chmod(target.c_str(), mode & ALLPERMS) != 0)
      return agentlib::system_error("set the mode of " + target, errno);
    if (struct stat info{}; ::lstat((directory_ + "/" + path).c_str(), &info) == 0) {
      const std::array<timespec, 2> times{info.st_mtim, info.st_mtim};
      ::utimensat(AT_FDCWD, target.c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
    }
  }
  return sum.hex();
}

}  // namespace cluster::transfers
