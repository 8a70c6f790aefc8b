// A small web server on loopback that a test controls.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cctype>
#include <chrono>
#include <functional>
#include <list>
#include <string>
#include <thread>

#include "tests/catch.hpp"

namespace cluster::test {

struct WebRequest {
  std::string method;
  std::string path;
  std::string headers;  // In lower case.
};

struct WebResponse {
  int status = 200;
  std::string body{};
  std::string headers{};    // Further lines, each with "\r\n".
  std::size_t missing = 0;  // The header announces this many more bytes than are sent.
};

class WebServer {
 public:
  using Handler = std::function<WebResponse(const WebRequest&)>;

  explicit WebServer(Handler handler)
      : handler_(std::move(handler)), listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* any = reinterpret_cast<sockaddr*>(&address);
    REQUIRE(::bind(listener_, any, size) == 0);
    REQUIRE(::listen(listener_, 64) == 0);
    REQUIRE(::getsockname(listener_, any, &size) == 0);
    host_ = "127.0.0.1:" + std::to_string(::ntohs(address.sin_port));
    thread_ = std::thread([this] { accept_all(); });
  }
  WebServer(const WebServer&) = delete;
  ~WebServer() {
    is_over_ = true;
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    for (std::thread& one : connections_) one.join();
    ::close(listener_);
  }

  const std::string& host() const { return host_; }  // "127.0.0.1:port"
  std::string url(const std::string& path) const { return "http://" + host_ + path; }
  // Blocks the caller, a handler, until the server is destroyed.
  WebResponse never() const {
    while (!is_over_) std::this_thread::sleep_for(std::chrono::milliseconds(5));  // A poll.
    return {.status = 500};
  }

 private:
  void accept_all() {
    for (;;) {
      const int connection = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
      if (connection < 0) return;
      connections_.emplace_back([this, connection] { serve(connection); });
    }
  }

  void serve(int connection) {
    std::string text;
    char buffer[4096];
    while (text.find("\r\n\r\n") == std::string::npos) {
      const ssize_t count = ::recv(connection, buffer, sizeof buffer, 0);
      if (count <= 0) break;
      text.append(buffer, static_cast<std::size_t>(count));
      if (text.front() == '\x16') {  // A client that tries TLS first.
        ::close(connection);
        return;
      }
    }
    WebRequest request;
    const std::size_t begin = text.find(' ') + 1;
    request.method = text.substr(0, begin == 0 ? 0 : begin - 1);
    request.path = text.substr(begin, text.find(' ', begin) - begin);
    for (char c : text) request.headers += static_cast<char>(std::tolower(c));
    const WebResponse response = text.empty() ? WebResponse{} : handler_(request);
    const std::string answer = "HTTP/1.1 " + std::to_string(response.status) +
                               " Answer\r\nConnection: close\r\nContent-Length: " +
                               std::to_string(response.body.size() + response.missing) + "\r\n" +
                               response.headers + "\r\n" +
                               (text.starts_with("HEAD") ? "" : response.body);
    for (std::size_t sent = 0; sent < answer.size();) {
      const ssize_t count =
          ::send(connection, answer.data() + sent, answer.size() - sent, MSG_NOSIGNAL);
      if (count <= 0) break;
      sent += static_cast<std::size_t>(count);
    }
    ::close(connection);
  }

  const Handler handler_;
  const int listener_;
  std::string host_;
  std::atomic<bool> is_over_{false};
  std::list<std::thread> connections_;
  std::thread thread_;
};

}  // namespace cluster::test
