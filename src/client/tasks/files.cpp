// The calls of `Client` that read the sandboxes of tasks.
#include <algorithm>

#include "api/wire/file_messages.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr std::uint64_t sandbox_chunk_max = 1 << 20;

Op<std::vector<FileInfo>> files_call(Call call, std::string name, std::string path) {
  const auto task = co_await find_task(call, name, EndedTask::allowed);
  if (!task) co_return task.error();
  const admin::AgentTarget agent = agent_of(*task);
  const wire::ListFiles request{task->key.framework, task->key.task, path};
  auto files = co_await call.ask_agent<wire::FileRows>(agent, request);
  if (!files) co_return files.error();
  co_return std::move(files->rows);
}

class SandboxFileSource final : public Source<Bytes> {
 public:
  SandboxFileSource(std::string task, std::string path, const ReadFileOptions& options)
      : name_(std::move(task)),
        request_{.path = std::move(path), .offset = options.offset},
        left_(options.size_max.value_or(UINT64_MAX)) {}

  Op<std::optional<Bytes>> next(Call call) override {
    if (request_.task.empty()) {
      const auto task = co_await find_task(call, name_, EndedTask::allowed);
      if (!task) co_return task.error();
      agent_ = agent_of(*task);
      request_.framework = task->key.framework;
      request_.task = task->key.task;
    }
    if (left_ == 0) co_return end();
    request_.size_max = static_cast<std::uint32_t>(std::min(left_, sandbox_chunk_max));
    const auto chunk = co_await call.ask_agent<wire::LogChunk>(agent_, request_);
    if (!chunk) co_return chunk.error();
    has_gap_ = has_gap_ || chunk->offset > request_.offset;
    if (chunk->data.empty()) co_return end();
    request_.offset = chunk->offset + chunk->data.size();
    left_ -= chunk->ended ? left_ : std::min<std::uint64_t>(left_, chunk->data.size());
    co_return std::optional(chunk->data);
  }

 private:
  Result<std::optional<Bytes>> end() const {
    if (!has_gap_) return std::optional<Bytes>();
    return Error{Errc::truncated,
                 request_.path + " is not complete: its agent did not keep all of the output"};
  }

  const std::string name_;
  admin::AgentTarget agent_;
  wire::ReadFile request_;
  std::uint64_t left_;
  bool has_gap_ = false;
};

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<FileInfo>> Client::TaskApi::files(std::string task, std::string path) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::files_call, std::move(task), std::move(path));
}

Stream<Bytes> Client::TaskApi::read_file(std::string task, std::string path,
                                         ReadFileOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::stream<Bytes>(client_, std::make_shared<calls::SandboxFileSource>(
                                           std::move(task), std::move(path), options));
}

}  // namespace cluster
