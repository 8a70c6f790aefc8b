// Receives HAProxy's log lines and appends them to a file, on a thread of its own.
//
// They come by UDP on loopback, so a slow disk never delays a request. A random prefix tells them
// from the datagrams of other programs.
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "base/files/owned_file.hpp"
#include "cluster/logger.hpp"
#include "cluster/result.hpp"

namespace cluster::proxy {

class AccessLog {
 public:
  static Result<std::unique_ptr<AccessLog>> open(const std::string& path, const Logger&);

  std::uint16_t port() const { return port_; }
  const std::string& prefix() const { return prefix_; }

 private:
  AccessLog(std::string path, Logger, agentlib::OwnedFile socket, std::uint16_t port);
  void run(const std::stop_token&) const;
  std::string receive() const;

  const std::string path_;
  const Logger logger_;
  const agentlib::OwnedFile socket_;
  const std::uint16_t port_;
  const std::string prefix_;
  std::jthread thread_;
};

}  // namespace cluster::proxy
