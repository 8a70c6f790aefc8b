#include "agentlib/access/exec_process.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/input_socket.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/spawn.hpp"

namespace cluster::agentlib {

namespace {

constexpr int pipe_size = 1 << 20;

// The two ends of a pipe or socket.
struct Ends {
  OwnedFile ours;
  OwnedFile theirs;

  bool make_pipe(bool we_write) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return false;
    ::fcntl(ends[0], F_SETPIPE_SZ, pipe_size);  // An ordinary user may have reached a limit.
    take(ends[we_write ? 1 : 0], ends[we_write ? 0 : 1]);
    return true;
  }
  bool make_socket() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
    take(ends[0], ends[1]);
    return true;
  }
  void take(int our_end, int their_end) {
    ours = OwnedFile(our_end);
    theirs = OwnedFile(their_end);
    ::fcntl(our_end, F_SETFL, ::fcntl(our_end, F_GETFL) | O_NONBLOCK);
  }
  int for_child() const { return theirs ? theirs.get() : Spawn::null_file; }
};

}  // namespace

Result<ExecProcess> start_exec(const std::string& supervisor, const std::string& run_directory,
                               const TaskEntry& entry) {
  std::vector<std::string> arguments = {supervisor,
                                        "exec",
                                        run_directory,
                                        entry.way,
                                        std::to_string(entry.size.rows),
                                        std::to_string(entry.size.columns),
                                        std::to_string(entry.variables.size())};
  for (const auto* list : {&entry.variables, &entry.arguments}) {
    arguments.insert(arguments.end(), list->begin(), list->end());
  }
  for (const std::string& text : arguments) {
    if (text.find('\0') == std::string::npos) continue;
    return Error{Errc::invalid_argument, "the command holds a NUL byte"};
  }
  const bool has_terminal = entry.way.starts_with(exec_terminal);
  const auto failure = [&supervisor] {
    const int code = errno;
    return Error{code == E2BIG ? Errc::invalid_argument : Errc::failed,
                 "cannot start " + supervisor + ": " + std::strerror(code)};
  };
  const bool reads_file = !has_terminal && entry.input_file >= 0;
  Ends input;
  Ends output;
  Ends error;
  Ends link;
  const bool has_streams = has_terminal || ((reads_file || input.make_pipe(true)) &&
                                            output.make_pipe(false) && error.make_pipe(false));
  if (!has_streams || !link.make_socket()) return failure();
  static_assert(exec_link_file == 3);
  const Spawn spawn{.arguments = std::move(arguments),
                    .environment = std::vector<std::string>(),
                    .files = {reads_file ? entry.input_file : input.for_child(), output.for_child(),
                              error.for_child(), link.for_child()},
                    .closes_other_files = true};
  const pid_t child = spawn.start();
  if (child < 0) return failure();
  return ExecProcess{.supervisor = child,
                     .link = link.ours.release(),
                     .input = input.ours.release(),
                     .output = output.ours.release(),
                     .error = error.ours.release()};
}

Result<ExecProcess> connect_input(const std::string& run_directory, wire::WindowSize size) {
  const int link = connect_to_input(run_directory);
  const InputRequest request{.rows = size.rows, .columns = size.columns};
  if (link >= 0 && ::send(link, &request, sizeof request, MSG_NOSIGNAL) > 0) {
    return ExecProcess{.link = link};
  }
  const int error = errno;
  if (link >= 0) ::close(link);
  const bool is_missing = error == ENOENT || error == ECONNREFUSED || error == EAGAIN ||
                          error == EPIPE || error == ECONNRESET;
  return Error{is_missing ? Errc::not_found : Errc::failed,
               is_missing ? "the task does not wait for its input"
                          : std::string("cannot connect to its input: ") + std::strerror(error)};
}

}  // namespace cluster::agentlib
