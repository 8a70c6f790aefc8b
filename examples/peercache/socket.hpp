// The clients' TCP connections as blocking streams, for protocols with lines and binary data.
#pragma once

#include <functional>
#include <iostream>
#include <memory>
#include <string>

class Connection final : public std::iostream {
 public:
  explicit Connection(int descriptor);
  ~Connection() override;

 private:
  class Buffer;
  std::unique_ptr<Buffer> buffer_;
};

// Reads the next line without its end. Returns false at the end of the stream, or if the line is
// longer than 8 KiB.
bool read_line(std::istream& from, std::string& line);

// Listens at "HOST:PORT" and serves each connection on its own thread, until `serve` returns.
// Connections beyond 800 are closed at once. Returns only if it cannot continue, with the reason.
std::string accept_at(const std::string& address, std::function<void(Connection&)> serve);
