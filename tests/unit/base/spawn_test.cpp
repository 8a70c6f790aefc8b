// Tests what a child process gets from its parent.
#include "base/files/spawn.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/files/owned_file.hpp"
#include "tests/catch.hpp"

using namespace cluster;

namespace {

// Returns what the child writes to descriptor 1, which this replaces by a pipe.
std::string output_of_child(Spawn spawn) {
  int ends[2];
  REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  const agentlib::OwnedFile ours(ends[0]);
  agentlib::OwnedFile theirs(ends[1]);
  if (spawn.files.size() < 2) spawn.files.resize(2, Spawn::inherited);
  spawn.files[1] = theirs.get();
  const pid_t child = spawn.start();
  REQUIRE(child > 0);
  theirs.close();
  std::string text;
  char buffer[256];
  for (ssize_t size = 0; (size = ::read(ours.get(), buffer, sizeof buffer)) > 0;)
    text.append(buffer, static_cast<std::size_t>(size));
  CHECK(reap_child(child) == 0);
  return text;
}

// `set` names a line of /proc/self/status, such as "SigBlk".
bool child_has_signal(Spawn::Signals signals, const std::string& set, int number) {
  const std::string line = output_of_child(
      {.arguments = {"grep", set, "/proc/self/status"}, .searches_path = true, .signals = signals});
  return (std::stoull(line.substr(set.size() + 1), nullptr, 16) >> (number - 1) & 1) != 0;
}

}  // namespace

TEST_CASE("a program is looked up in PATH only on request", "[base][spawn]") {
  Spawn spawn{.arguments = {"sh", "-c", "exit 3"}};
  const pid_t missing = spawn.start();
  const int code = errno;
  CHECK(missing == -1);
  CHECK(code == ENOENT);

  spawn.searches_path = true;
  const pid_t child = spawn.start();
  REQUIRE(child > 0);
  CHECK(reap_child(child) == W_EXITCODE(3, 0));
  CHECK_FALSE(reap_child(child).has_value());
}

TEST_CASE("a child has its parent's environment unless it is given one", "[base][spawn]") {
  Spawn spawn{.arguments = {"/usr/bin/env"}};
  CHECK(output_of_child(spawn).contains("PATH="));
  spawn.environment.emplace();
  CHECK(output_of_child(spawn).empty());
  spawn.environment->emplace_back("A=b");
  CHECK(output_of_child(spawn) == "A=b\n");
}

TEST_CASE("a child gets a descriptor whose number an earlier one takes", "[base][spawn]") {
  const agentlib::OwnedFile file(::open("/dev/zero", O_RDONLY | O_CLOEXEC));
  std::vector files(static_cast<std::size_t>(file.get()) + 1, Spawn::null_file);
  const std::string link = "/proc/self/fd/" + std::to_string(files.size());
  files.push_back(file.get());

  CHECK(output_of_child({.arguments = {"readlink", "/proc/self/fd/0", link},
                         .searches_path = true,
                         .files = files}) == "/dev/null\n/dev/zero\n");
}

TEST_CASE("a child inherits other descriptors unless they are closed", "[base][spawn]") {
  const agentlib::OwnedFile file(::open("/dev/zero", O_RDONLY));
  const std::string link = "/proc/self/fd/" + std::to_string(file.get());
  Spawn spawn{.arguments = {"/bin/sh", "-c", "readlink " + link + " || echo closed"}};

  CHECK(output_of_child(spawn) == "/dev/zero\n");
  spawn.closes_other_files = true;
  CHECK(output_of_child(spawn) == "closed\n");
}

TEST_CASE("a child leads a process group only on request", "[base][spawn]") {
  Spawn spawn{.arguments = {"/bin/sh", "-c", "set -- $(cat /proc/$$/stat); echo $(($1 == $5))"}};

  CHECK(output_of_child(spawn) == "0\n");
  spawn.has_own_group = true;
  CHECK(output_of_child(spawn) == "1\n");
}

TEST_CASE("a child's signals are inherited, unblocked, reset or blocked", "[base][spawn]") {
  using enum Spawn::Signals;
  sigset_t one;
  sigset_t mask_before;
  ::sigemptyset(&one);
  ::sigaddset(&one, SIGUSR1);
  ::pthread_sigmask(SIG_SETMASK, &one, &mask_before);
  const auto action_before = ::signal(SIGUSR2, SIG_IGN);

  for (const auto signals : {inherited, unblocked, reset, blocked}) {
    CAPTURE(signals);
    CHECK(child_has_signal(signals, "SigBlk", SIGUSR1) ==
          (signals == inherited || signals == blocked));
    CHECK(child_has_signal(signals, "SigBlk", SIGTERM) == (signals == blocked));
    CHECK(child_has_signal(signals, "SigIgn", SIGUSR2) == (signals != reset));
  }

  ::signal(SIGUSR2, action_before);
  ::pthread_sigmask(SIG_SETMASK, &mask_before, nullptr);
}
