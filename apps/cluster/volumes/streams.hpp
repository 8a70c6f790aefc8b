// Streams of bytes between commands at agents, files and object stores. An end that breaks off is
// an error, and never looks like the end of the data.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agentlib/files/owned_file.hpp"
#include "tasks/exec_run.hpp"

namespace cluster::app {

class StreamSource {
 public:
  virtual ~StreamSource() = default;
  virtual int file() const = 0;
  virtual Result<void> finish() = 0;  // After the file's end: was that everything?
};

// Destroying it before `finish` gives up what was written.
class StreamSink {
 public:
  virtual ~StreamSink() = default;
  virtual Result<void> write(ByteView) = 0;
  virtual Result<void> finish() = 0;
};

// Copies everything, and finishes both. Returns the number of bytes.
Result<std::uint64_t> pass_on(StreamSource&, StreamSink&);

// `what` names the command in the error. It has written the reason to stderr.
Result<void> result_of(const ExecEnd&, const std::string& what);

using StartCommand = std::function<Result<std::unique_ptr<ExecRun>>(const ExecFiles&)>;

class CommandOutput final : public StreamSource {
 public:
  static Result<std::unique_ptr<StreamSource>> start(std::string what, const StartCommand&);
  int file() const override { return pipe_.get(); }
  Result<void> finish() override { return result_of(run_->wait(), what_); }

 private:
  std::string what_;
  std::unique_ptr<ExecRun> run_;
  agentlib::OwnedFile pipe_;  // Is closed first, so that `run_` does not wait for a reader.
};

class CommandInput final : public StreamSink {
 public:
  static Result<std::unique_ptr<StreamSink>> start(std::string what, const StartCommand&);
  Result<void> write(ByteView) override;
  Result<void> finish() override;

 private:
  std::string what_;
  agentlib::OwnedFile pipe_;  // Is closed last, so that an unfinished input has no end.
  std::unique_ptr<ExecRun> run_;
};

}  // namespace cluster::app
