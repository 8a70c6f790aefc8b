#include "agentlib/container/run_tool.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>

#include "base/files/owned_file.hpp"
#include "base/files/spawn.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

bool run_tool(const Tool& tool, std::string& output) {
  const auto fail = [&] {
    output = std::strerror(errno);
    return false;
  };
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail();
  OwnedFile its_input(ends[0]);
  OwnedFile our_input(ends[1]);
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail();
  OwnedFile our_output(ends[0]);
  OwnedFile its_output(ends[1]);
  Spawn spawn{.arguments = tool.arguments,
              .environment = tool.environment,
              .files = {its_input.get(), its_output.get(),
                        tool.has_errors ? its_output.get() : Spawn::null_output},
              .closes_other_files = true,
              .signals = Spawn::Signals::unblocked};
  spawn.arguments.insert(spawn.arguments.begin(), tool.program);
  spawn.environment->emplace_back("PATH=/usr/sbin:/usr/bin:/sbin:/bin");
  const pid_t child = spawn.start();
  if (child < 0) return fail();
  its_input.close();
  its_output.close();
  write_all(our_input.get(), tool.input);
  our_input.close();
  output = read_rest(our_output.get(), SIZE_MAX).value_or("");
  our_output.close();
  return reap_child(child) == 0;
}

}  // namespace cluster::agentlib
