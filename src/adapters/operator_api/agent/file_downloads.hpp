// Sends files of sandboxes piece by piece, as fast as the clients take them. Node thread only;
// files are read on the disk thread.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "agentlib/access/sandbox_files.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class FileDownloads {
 public:
  // Both must outlive this object.
  FileDownloads(runtime::Host& host, const agentlib::SandboxFiles& files);

  // Responds with the file, or says why there is none.
  void start(const std::string& path, std::shared_ptr<HttpReply> reply);

 private:
  struct Download {
    std::string path;
    std::shared_ptr<HttpReply> reply;
    std::shared_ptr<HttpStream> stream{};  // Set after the first piece.
    std::uint64_t offset = 0;
    bool is_reading = false;
  };
  using Downloads = std::list<Download>;

  void read_next(Downloads::iterator);
  void on_piece(Downloads::iterator, Result<agentlib::SandboxFilePart>);
  void on_wake();

  runtime::Host& host_;
  const agentlib::SandboxFiles& files_;
  Downloads downloads_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

// The status of a response that says why a file cannot be read.
int status_of_file(Errc);

}  // namespace cluster::gateway
