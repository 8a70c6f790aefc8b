// Passes the log lines of all simulated processes to one sink. Each line says when it was written,
// in microseconds of simulated time, and by which process.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/logger.hpp"
#include "sim/world.hpp"

namespace cluster::sim {

class ProcessLogs {
 public:
  // Without a sink, the loggers write nothing.
  ProcessLogs(const World& world, LogSink* sink, LogLevel level)
      : world_(world), sink_(sink), level_(level) {}

  Logger logger_of(const std::string& process) {
    if (sink_ == nullptr) return {};
    return {sinks_.try_emplace(process, *this, process).first->second, "", level_};
  }
  std::function<Logger(const std::string&)> loggers() {
    return std::bind_front(&ProcessLogs::logger_of, this);
  }

 private:
  struct Sink final : LogSink {
    Sink(const ProcessLogs& owner, std::string name) : all(owner), process(std::move(name)) {}
    void write(const LogLine& line) override {
      std::string part =
          std::to_string(all.world_.now().time_since_epoch().count()) + " " + process;
      if (!line.part.empty()) part.append(" ").append(line.part);
      all.sink_->write({line.level, part, line.event, line.fields});
    }
    const ProcessLogs& all;
    const std::string process;
  };

  const World& world_;
  LogSink* const sink_;
  const LogLevel level_;
  std::map<std::string, Sink> sinks_;
};

}  // namespace cluster::sim
