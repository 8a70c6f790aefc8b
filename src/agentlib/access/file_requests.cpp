#include "agentlib/access/file_requests.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/access/sandbox_files.hpp"
#include "agentlib/model.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/wire/file_messages.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::uint32_t file_part_max = 1 << 20;

// Returns the path on this machine. SandboxFiles keeps it inside the sandbox.
Result<std::string> path_of_request(const std::string& directory, const TaskKey& key,
                                    const std::string& path) {
  if (!is_safe(key)) return Error{Errc::not_found, "no task has this id"};
  return sandbox_directory(directory, key) + (path.empty() ? "" : "/" + path);
}

Result<wire::AdminBody> list_files(const std::string& directory, const wire::ListFiles& request) {
  const auto path = path_of_request(directory, {request.framework, request.task}, request.path);
  if (!path) return path.error();
  const auto files = SandboxFiles(directory).list(*path);
  if (!files) return files.error();
  wire::FileRows response;
  for (const SandboxFile& file : *files) {
    response.rows.push_back({.name = file.path.substr(file.path.rfind('/') + 1),
                             .mode = file.mode,
                             .size = file.size,
                             .modified = file.modified});
  }
  return wire::AdminBody(std::move(response));
}

Result<wire::AdminBody> read_part(const std::string& directory, const wire::ReadFile& request) {
  const auto path = path_of_request(directory, {request.framework, request.task}, request.path);
  if (!path) return path.error();
  const auto size_max = std::clamp<std::uint32_t>(request.size_max, 1, file_part_max);
  auto part = SandboxFiles(directory).read(*path, request.offset, size_max);
  if (!part) return std::move(part).error();
  const bool has_ended = part->data.empty() || part->offset + part->data.size() >= part->size;
  return wire::AdminBody(wire::LogChunk{
      .data = Bytes(std::move(part->data)), .offset = part->offset, .ended = has_ended});
}

}  // namespace

bool serve_files(runtime::Host& host, const std::string& directory, const wire::AdminBody& request,
                 const std::function<void(Result<wire::AdminBody>)>& answer) {
  const auto* list = request.get_if<wire::ListFiles>();
  const auto* read = request.get_if<wire::ReadFile>();
  if (list == nullptr && read == nullptr) return false;
  host.post_disk([&host, directory, request, answer] {
    const auto* wanted = request.get_if<wire::ListFiles>();
    auto response = wanted != nullptr ? list_files(directory, *wanted)
                                      : read_part(directory, request.get<wire::ReadFile>());
    host.post([answer, response = std::move(response)]() mutable { answer(std::move(response)); });
  });
  return true;
}

}  // namespace cluster::agentlib
