#include "volumes/streams.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace cluster::app {

Result<std::uint64_t> pass_on(StreamSource& source, StreamSink& sink) {
  std::string buffer(256 * 1024, '\0');
  std::uint64_t passed = 0;
  for (;;) {
    const ssize_t size = ::read(source.file(), buffer.data(), buffer.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return agentlib::system_error("read the data", errno);
    if (size == 0) break;
    auto written = sink.write({buffer.data(), static_cast<std::size_t>(size)});
    if (!written) return std::move(written).error();
    passed += static_cast<std::uint64_t>(size);
  }
  Result<void> done = source.finish();
  if (done) done = sink.finish();
  if (!done) return std::move(done).error();
  return passed;
}

Result<void> result_of(const ExecEnd& end, const std::string& what) {
  const int code = exit_code_of(end);
  if (code == 0) return {};
  // After a lost connection, nobody knows.
  if (!end.exit) return Error{Errc::unreachable, what + " has failed, or its end is not known"};
  return Error{Errc::failed, what + " has failed with exit code " + std::to_string(code)};
}

Result<std::unique_ptr<StreamSource>> CommandOutput::start(std::string what,
                                                           const StartCommand& start) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return agentlib::system_error("create a pipe", errno);
  auto output = std::make_unique<CommandOutput>();
  output->what_ = std::move(what);
  output->pipe_ = agentlib::OwnedFile(ends[0]);
  auto run = start({.output = ends[1], .is_pipe = true});
  if (!run) return ::close(ends[1]), std::move(run).error();
  output->run_ = *std::move(run);
  return std::unique_ptr<StreamSource>(std::move(output));
}

Result<std::unique_ptr<StreamSink>> CommandInput::start(std::string what,
                                                        const StartCommand& start) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return agentlib::system_error("create a pipe", errno);
  auto input = std::make_unique<CommandInput>();
  input->what_ = std::move(what);
  input->pipe_ = agentlib::OwnedFile(ends[1]);
  auto run = start({.input = ends[0], .is_pipe = true});
  if (!run) return ::close(ends[0]), std::move(run).error();
  input->run_ = *std::move(run);
  return std::unique_ptr<StreamSink>(std::move(input));
}

Result<void> CommandInput::write(ByteView data) {
  if (agentlib::write_whole(pipe_.get(), data)) return {};
  // The command reads no more, and its end says whether that is right.
  return result_of(run_->wait(), what_);
}

Result<void> CommandInput::finish() {
  pipe_.close();
  return result_of(run_->wait(), what_);
}

}  // namespace cluster::app
