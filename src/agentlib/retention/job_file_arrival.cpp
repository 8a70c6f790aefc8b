#include "agentlib/retention/job_file_arrival.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "agentlib/access/job_file_stream.hpp"
#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// The agent trusts the files beside a sandbox, so the sender must not choose them.
Result<void> complete_arrived_task(const std::string& directory, const wire::TaskWithFiles& task) {
  const int entries = open_directory_at(AT_FDCWD, directory.c_str());
  if (entries < 0) return system_error("open " + directory, errno);
  bool is_valid = true;
  for_each_directory_entry(entries, [&](int parent, const std::string& name) {
    struct stat info {};
    const bool is_file =
        ::fstatat(parent, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(info.st_mode);
    const bool is_known = name == stage_outputs_file || is_task_log_file(name, true);
    if (name != "sandbox" && (!is_file || !is_known)) is_valid = false;
  });
  if (!is_valid)
    return Error{Errc::protocol, "the copy has files that are neither outputs nor logs"};
  const int error = write_file(directory, job_role_file, task.role, {});
  return error == 0 ? Result<void>() : system_error("write to " + directory, error);
}

bool receive_task_files(int in, const std::string& directory, const wire::TaskWithFiles& task,
                        const Complaint& complain) {
  const std::string sandbox = directory + "/sandbox";
  for (bool is_first = true;; is_first = false) {
    JobFilePart part = JobFilePart::task_end;
    if (::read(in, &part, 1) != 1) return false;
    if (part == JobFilePart::task_end) {
      const auto completed = is_first ? Result<void>() : complete_arrived_task(directory, task);
      if (!completed) complain(completed.error().context);
      return completed.has_value();
    }
    const bool is_sandbox = part == JobFilePart::sandbox;
    if (!is_sandbox && part != JobFilePart::task_directory) return false;
    if (is_first &&
        (::mkdir(directory.c_str(), 0700) != 0 || ::mkdir(sandbox.c_str(), 0700) != 0)) {
      complain(system_error("create " + sandbox, errno).context);
      return false;
    }
    const FileDestination to{.path = is_sandbox ? sandbox : directory,
                             .takes_all_links = is_sandbox};
    if (!receive_files(in, to, complain)) return false;
  }
}

// On a low disk the agent deletes outputs, so a copy stops well before that.
Result<void> check_room_for_arrivals(const std::string& directory) {
  auto space = read_disk_space(directory);
  if (!space) return {};
  space->free_bytes /= 2;
  space->free_files /= 2;
  if (!space->is_low()) return {};
  return Error{Errc::disk_full, "its disk has too little room"};
}

}  // namespace

std::string arriving_files_directory(const std::string& agent_directory) {
  return log_archive_directory(agent_directory) + "/arriving";
}

std::uint32_t receive_job_files(int in, const std::string& staging,
                                const std::vector<wire::TaskWithFiles>& tasks,
                                const Complaint& complain) {
  std::uint32_t count = 0;
  while (count < tasks.size() &&
         receive_task_files(in, staging + "/" + std::to_string(count), tasks[count], complain))
    ++count;
  return count;
}

wire::FetchedJobFiles copy_job_files(const std::string& agent_directory, const AskAgent& ask,
                                     const wire::FetchJobFiles& request, const AdoptJobFiles& adopt,
                                     const std::stop_token& cancel) {
  const auto failed = [](const Error& error) {
    return wire::FetchedJobFiles{.is_done = true, .problem = error.context};
  };
  const auto address = parse_endpoint(request.address);
  if (!address) return failed(address.error());
  const std::string parent = arriving_files_directory(agent_directory);
  std::string staging = parent + "/XXXXXX";
  ::mkdir(parent.c_str(), 0700);
  // A sync reports only the errors since its descriptor was opened.
  const OwnedFile disk(open_directory_at(AT_FDCWD, parent.c_str()));
  if (!disk || ::mkdtemp(staging.data()) == nullptr)
    return failed(system_error("write to " + parent, errno));

  wire::FetchedJobFiles fetched{.is_done = true};
  FilePull pull{.agent = admin::AgentTarget{AgentId(request.from), *address},
                .start = {.kind = wire::ExecKind::read_job_files}};
  for (const wire::TaskWithFiles& task : request.tasks) pull.start.arguments.push_back(task.task);
  pull.receive = [&](int in, const Complaint& complain) {
    fetched.tasks = receive_job_files(in, staging, request.tasks, complain);
    return fetched.tasks == request.tasks.size();
  };
  pull.check = [&](std::uint64_t) { return check_room_for_arrivals(agent_directory); };
  if (const auto pulled = pull_files(ask, pull, cancel); !pulled)
    fetched.problem = pulled.error().context;

  const auto make_durable = [&] {
    if (cancel.stop_requested()) fetched = failed({Errc::cancelled, "it was cancelled"});
    if (fetched.tasks > 0 && ::syncfs(disk.get()) != 0)
      fetched = failed(system_error("sync " + parent, errno));
  };
  make_durable();
  if (fetched.tasks > 0) fetched = adopt(staging, fetched);
  make_durable();
  remove_tree(staging);
  return fetched;
}

}  // namespace cluster::agentlib
