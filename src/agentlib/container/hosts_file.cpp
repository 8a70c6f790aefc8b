#include "agentlib/container/hosts_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t address_width = 39;  // An IPv6 address is at most this long.

// Without O_NONBLOCK, a task that holds a lease on its file would block the agent.
std::optional<std::string> read_hosts(const std::string& file) {
  const OwnedFile in(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  return in ? read_rest(in.get(), hosts_size_max) : std::nullopt;
}

// Writes only what differs, so that readers always find the other lines, and so that a line which
// somebody else adds in the meantime stays.
int change(const std::string& file, std::string_view from, std::string_view to) {
  if (from == to) return 0;
  const int out = ::open(file.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  if (out < 0) return errno;
  const auto [differs, ignored] = std::ranges::mismatch(from, to);
  const auto at = differs - from.begin();
  std::size_t end = to.size();
  if (from.size() == to.size()) {
    while (from[end - 1] == to[end - 1]) --end;
  }
  int error = ::lseek(out, at, SEEK_SET) < 0 ? errno : write_all(out, to.substr(at, end - at));
  if (error == 0 && to.size() < from.size() &&
      ::ftruncate(out, static_cast<off_t>(to.size())) != 0) {
    error = errno;
  }
  ::close(out);
  return error;
}

}  // namespace

std::string hosts_without(std::string_view text,
                          const std::function<bool(const std::string& name)>& drops) {
  std::string kept;
  for (const std::string_view line : split(text, "\n")) {
    // A line is "ADDRESS NAME...", perhaps with a comment.
    const auto words =
        split<std::string>(line.substr(0, line.find('#')), " \t\r", EmptyFields::drop);
    std::string names;
    for (std::size_t i = 1; i < words.size(); ++i) {
      if (!drops(words[i])) names += " " + words[i];
    }
    if (!names.empty()) kept += words[0] + names + "\n";
  }
  return kept;
}

std::string hosts_line(std::string_view address, std::string_view name) {
  std::string line(address);
  line.resize(std::max(address_width, line.size()), ' ');
  return line.append(" ").append(name).append("\n");
}

int set_address(const std::string& file, std::string_view address, std::string_view name) {
  const auto text = read_hosts(file);
  if (!text) return ENOENT;
  const std::string line = hosts_line(address, name);
  const std::string_view end = std::string_view(line).substr(address_width);
  std::string changed = *text;
  for (std::size_t at = changed.find(end); at != changed.npos; at = changed.find(end, at + 1)) {
    const bool is_line =
        at >= address_width && (at == address_width || changed[at - address_width - 1] == '\n');
    if (!is_line) continue;
    changed.replace(at - address_width, line.size(), line);
    return change(file, *text, changed);
  }
  return change(file, *text, changed + line);
}

int set_end(const std::string& file, std::string_view mark,
            const std::function<std::string(std::string_view before)>& make) {
  const auto text = read_hosts(file);
  if (!text) return ENOENT;
  const std::size_t at = text->find(mark);
  if (at == text->npos) return 0;
  const std::string own = text->substr(std::min(text->find(own_lines_mark, at), text->size()));
  const int error =
      change(file, *text, text->substr(0, at + mark.size()) + make(text->substr(0, at)) + own);
  return error == EWOULDBLOCK || error == EACCES || error == EPERM || error == ETXTBSY ? 0 : error;
}

}  // namespace cluster::agentlib
