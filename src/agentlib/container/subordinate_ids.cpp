#include "agentlib/container/subordinate_ids.hpp"

#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "agentlib/container/borrowed_thread.hpp"
#include "agentlib/container/ids.hpp"
#include "agentlib/container/run_tool.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t subordinate_ranges_max = 32;  // The kernel takes one page of text.
constexpr std::uint32_t usual_range_size = 65536;

struct SubordinateLine {
  std::string_view owner;
  std::uint32_t first = 0;
  std::uint32_t count = 0;
};

std::string_view take_id_field(std::string_view& rest, char end) {
  const std::string_view part = rest.substr(0, rest.find(end));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

std::vector<SubordinateLine> subordinate_lines(std::string_view text) {
  std::vector<SubordinateLine> lines;
  while (!text.empty()) {
    std::string_view rest = take_id_field(text, '\n');
    SubordinateLine line{.owner = take_id_field(rest, ':')};
    if (!line.owner.empty() && parse_number(take_id_field(rest, ':'), line.first) &&
        parse_number(rest, line.count) && line.count <= UINT32_MAX - line.first) {
      lines.push_back(line);
    }
  }
  return lines;
}

std::string unused_subordinate_range(const std::string& text) {
  std::uint64_t first = 100'000;
  for (const SubordinateLine& line : subordinate_lines(text))
    first = std::max<std::uint64_t>(first, line.first + line.count);
  return std::to_string(first) + "-" + std::to_string(first + usual_range_size - 1);
}

// Supervisors have no PATH.
std::string system_program(const std::string& name) {
  for (const char* directory : {"/usr/local/bin/", "/usr/bin/", "/bin/"}) {
    if (::access((directory + name).c_str(), X_OK) == 0) return directory + name;
  }
  return {};
}

// A static program cannot ask the name service itself.
std::string own_account_name() {
  const std::string program = system_program("id");
  std::string name;
  if (!program.empty()) run_tool({.program = program, .arguments = {"-un"}}, name);
  return name.empty() ? std::to_string(::geteuid()) : name.substr(0, name.find('\n'));
}

std::string run_id_mapper(const std::string& kind, pid_t process,
                          const std::vector<IdRange>& ranges) {
  const std::string name = "new" + kind + "map";
  Tool tool{
      .program = system_program(name), .arguments = {std::to_string(process)}, .has_errors = true};
  for (const IdRange& range : ranges) {
    for (const std::uint32_t number : {range.inside, range.outside, range.count})
      tool.arguments.push_back(std::to_string(number));
  }
  std::string output;
  run_tool(tool, output);
  // A host program that reaps all children takes the exit code away.
  if (!read_file("/proc/" + tool.arguments[0] + "/" + kind + "_map").value_or("").empty())
    return {};
  return name + " failed (" + output.substr(0, output.find('\n')) +
         "); it must be set-user-id root, and the agent must run without NoNewPrivileges";
}

// A namespace needs a process until it is opened. That is `cat`, whose echo shows that it runs.
OwnedFile create_id_namespace(const std::vector<IdRange>& users, const std::vector<IdRange>& groups,
                              std::string& problem) {
  int ends[2] = {-1, -1};
  ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
  const OwnedFile link(ends[0]);
  const pid_t holder = lend_thread(CLONE_NEWUSER, [&] {
    const char* const arguments[] = {"/bin/cat", nullptr};
    const long end = ::syscall(SYS_fcntl, ends[1], F_DUPFD_CLOEXEC, 3);
    if (::syscall(SYS_dup3, end, 0, 0) == 0 && ::syscall(SYS_dup3, end, 1, 0) == 1)
      ::syscall(SYS_execve, arguments[0], arguments, arguments + 1);
  });
  problem = std::string("cannot create a user namespace: ") +
            (holder < 0 ? std::strerror(errno) : "/bin/cat does not run in it");
  ::close(ends[1]);
  if (holder < 0) return {};
  char echo = 0;
  if (::send(link.get(), &echo, 1, MSG_NOSIGNAL) == 1 &&
      TEMP_FAILURE_RETRY(::read(link.get(), &echo, 1)) == 1) {
    problem = map_subordinate_ids(holder, users, groups);
  }
  const std::string path = "/proc/" + std::to_string(holder) + "/ns/user";
  OwnedFile space(problem.empty() ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC) : -1);
  if (!space && problem.empty()) problem = "cannot open " + path + ": " + std::strerror(errno);
  ::shutdown(link.get(), SHUT_RDWR);
  await_borrower(holder);
  return space;
}

std::string open_id_namespaces(SubordinateIds& ids) {
  const auto view = [](std::vector<IdRange> ranges, bool is_portable) {
    for (IdRange& range : ranges) {
      range.inside =
          is_portable && range.inside != 0 ? root_image_ids.outside + range.inside : range.outside;
    }
    return ranges;
  };
  std::string problem;
  OwnedFile machine = create_id_namespace(view(ids.users, false), view(ids.groups, false), problem);
  if (!machine) return problem;
  OwnedFile portable = create_id_namespace(view(ids.users, true), view(ids.groups, true), problem);
  if (!portable) return problem;
  ids.machine_namespace = machine.release();
  ids.portable_namespace = portable.release();
  return {};
}

// Returns lines as in /etc/subuid. The output decides, because a host may take the exit code away.
std::string ask_getsubids(const Tool& tool) {
  std::string output;
  run_tool(tool, output);
  return subordinate_file_of(output);
}

SubordinateIds find_subordinate_ids() {
  const std::string name = own_account_name();
  const std::string service = subordinate_id_service(read_file("/etc/nsswitch.conf").value_or(""));
  // Versions of newuidmap that come without getsubids may ignore the service.
  const std::string lister = service.empty() ? "" : system_program("getsubids");
  const std::string users = lister.empty()
                                ? read_file("/etc/subuid").value_or("")
                                : ask_getsubids({.program = lister, .arguments = {name}});
  const std::string groups = lister.empty()
                                 ? read_file("/etc/subgid").value_or("")
                                 : ask_getsubids({.program = lister, .arguments = {"-g", name}});
  SubordinateIds ids{.users = parse_subordinate_ids(users, {name, ::geteuid(), ::geteuid()}),
                     .groups = parse_subordinate_ids(groups, {name, ::geteuid(), ::getegid()})};
  std::string options;
  if (ids.users.size() == 1) options += "--add-subuids " + unused_subordinate_range(users) + " ";
  if (ids.groups.size() == 1) options += "--add-subgids " + unused_subordinate_range(groups) + " ";
  std::string problem;
  if (system_program("newuidmap").empty() || system_program("newgidmap").empty())
    problem = "install newuidmap and newgidmap (package uidmap), ";
  if (!options.empty() && !service.empty()) {
    problem += "/etc/nsswitch.conf has `subid: " + service + "`, so " +
               (lister.empty() ? "install getsubids (package uidmap or shadow-utils-subid), "
                               : "add ranges to that service until `getsubids " + name +
                                     "` and `getsubids -g " + name + "` list them, ");
  } else if (!options.empty()) {
    problem +=
        "add ranges to /etc/subuid and /etc/subgid with `sudo usermod " + options + name + "`, ";
  }
  problem += problem.empty() ? open_id_namespaces(ids) : "then restart the agent";
  if (problem.empty()) return ids;
  return {.users = {ids.users.front()},
          .groups = {ids.groups.front()},
          .missing = "containers have only one user id, so chown, su and gosu fail: " + problem};
}

}  // namespace

const SubordinateIds& subordinate_ids() {
  // These are never destroyed, because threads of an agent may still run when its host exits.
  static const SubordinateIds& of_root = *new SubordinateIds();
  if (::geteuid() == 0) return of_root;
  static const SubordinateIds& of_user = *new SubordinateIds(find_subordinate_ids());
  return of_user;
}

std::vector<IdRange> parse_subordinate_ids(std::string_view text, const IdAccount& account) {
  std::vector<IdRange> ranges{{.inside = 0, .outside = account.own_id}};
  for (const SubordinateLine& line : subordinate_lines(text)) {
    if (line.owner != account.name && line.owner != std::to_string(account.user)) continue;
    const std::uint32_t next = count_ids(ranges);
    const std::uint32_t count = std::min(line.count, root_image_ids.count - next);
    const bool repeats = std::ranges::any_of(ranges, [&](const IdRange& range) {
      return line.first < range.outside + range.count && range.outside < line.first + count;
    });
    if (count > 0 && !repeats && ranges.size() < subordinate_ranges_max)
      ranges.push_back({.inside = next, .outside = line.first, .count = count});
  }
  return ranges;
}

std::string subordinate_id_service(std::string_view nsswitch) {
  constexpr std::string_view key = "subid:";
  while (!nsswitch.empty()) {
    const std::string_view line = take_id_field(nsswitch, '\n');
    const std::size_t first = line.find_first_not_of(" \t\r", key.size());
    if (first == line.npos || ::strncasecmp(line.data(), key.data(), key.size()) != 0) continue;
    const std::string_view service = line.substr(first, line.find_first_of(" \t\r", first) - first);
    return service == "files" ? "" : std::string(service);
  }
  return {};
}

std::string subordinate_file_of(std::string_view listing) {
  std::string text;
  while (!listing.empty()) {
    std::string_view rest = take_id_field(listing, '\n');
    take_id_field(rest, ' ');
    std::string line(rest);
    if (std::ranges::count(line, ' ') < 2) continue;
    // The name may contain spaces too.
    for (int i = 0; i < 2; ++i) line[line.rfind(' ')] = ':';
    text += line + '\n';
  }
  return text;
}

std::string map_subordinate_ids(pid_t process, const std::vector<IdRange>& users,
                                const std::vector<IdRange>& groups) {
  const std::string problem = run_id_mapper("gid", process, groups);
  return problem.empty() ? run_id_mapper("uid", process, users) : problem;
}

}  // namespace cluster::agentlib
