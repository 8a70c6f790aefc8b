// Tests a server with clients that use plain sockets.
#include "runtime/http/server.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <future>

#include "runtime/http/shared_chunks.hpp"
#include "tests/catch.hpp"

namespace cluster::http {
namespace {

class Client {
 public:
  explicit Client(const Endpoint& server)
      : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const timeval patience{.tv_sec = 30, .tv_usec = 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(server.port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
  }
  ~Client() { close(); }
  Client(const Client&) = delete;

  void send(std::string_view text) {
    CHECK(::send(socket_, text.data(), text.size(), MSG_NOSIGNAL) ==
          static_cast<ssize_t>(text.size()));
  }
  // Returns what was received up to and including `mark`, or up to the end of the connection.
  std::string read_until(std::string_view mark) {
    while (received_.find(mark) == std::string::npos) {
      std::array<char, 4096> buffer{};
      const ssize_t size = ::recv(socket_, buffer.data(), buffer.size(), 0);
      if (size <= 0) return std::exchange(received_, {});
      received_.append(buffer.data(), static_cast<std::size_t>(size));
    }
    const std::size_t end = received_.find(mark) + mark.size();
    std::string text = received_.substr(0, end);
    received_.erase(0, end);
    return text;
  }
  std::string read_all() { return read_until("\x01no such mark\x01"); }
  void end_sending() const { ::shutdown(socket_, SHUT_WR); }
  void close() {
    if (socket_ >= 0) ::close(std::exchange(socket_, -1));
  }

 private:
  int socket_;
  std::string received_;
};

std::unique_ptr<HttpServer> server_with(HttpHandler handler, HttpLimits limits = {}) {
  auto server = HttpServer::start(
      {.listen = {"127.0.0.1", 0},
       .limits = limits,
       .is_streamed = [](const HttpRequest& head) { return head.path == "/stream"; }},
      std::move(handler));
  REQUIRE(server);
  return *std::move(server);
}

bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

constexpr std::string_view stream_head =
    "POST /stream HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";

}  // namespace

TEST_CASE("an upgraded connection carries raw bytes, also after the client's half-close",
          "[http][server]") {
  std::promise<std::pair<HttpRequest, std::shared_ptr<HttpReply>>> received;
  auto server = server_with(
      [&](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        reply->on_closed([] {});
        received.set_value({request, reply});
      },
      {.allows_upgrades = true});
  Client client(server->endpoint());

  client.send(
      "POST / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}in\n");
  client.end_sending();
  const auto [request, reply] = received.get_future().get();
  std::string input;
  for (HttpPart part; part.state == HttpBodyState::open; input += part.bytes) {
    const auto next = std::make_shared<std::promise<HttpPart>>();
    request.incoming->read([next](const HttpPart& one) { next->set_value(one); });
    part = next->get_future().get();
    CHECK(part.state != HttpBodyState::lost);
  }
  const auto stream = reply->raw_stream({});
  stream->write("out");
  stream->close();

  CHECK(request.body == "{}");
  CHECK(input == "in\n");
  CHECK(client.read_until("\r\n\r\n").starts_with("HTTP/1.1 101 "));
  CHECK(client.read_all() == "out");
}

TEST_CASE("a connection can outlast its streams", "[http][server]") {
  auto server =
      server_with([](const HttpRequest&,
                     const std::shared_ptr<HttpReply>& reply) { reply->stream({})->close(); },
                  {.keeps_alive_after_streams = true});
  Client client(server->endpoint());

  for (int i = 0; i < 2; ++i) {
    client.send("GET / HTTP/1.1\r\n\r\n");
    CHECK(client.read_until("\r\n0\r\n\r\n").starts_with("HTTP/1.1 200 "));
  }
}

TEST_CASE("a handler reads a body while the client still sends it", "[http][server]") {
  // Returns each part in the stream of the response, until the body ends.
  struct Echo : std::enable_shared_from_this<Echo> {
    std::shared_ptr<HttpBody> body;
    std::shared_ptr<HttpStream> stream;
    void run() {
      body->read([self = shared_from_this()](const HttpPart& part) {
        if (!part.bytes.empty()) self->stream->write(part.bytes);
        if (part.state == HttpBodyState::open) return self->run();
        self->stream->write(part.state == HttpBodyState::complete ? "complete" : "lost");
        self->stream->close();
      });
    }
  };
  auto server =
      server_with([](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        auto echo = std::make_shared<Echo>();
        echo->body = request.incoming;
        echo->stream = reply->stream({});
        echo->run();
      });
  Client client(server->endpoint());
  client.send(stream_head);
  client.read_until("\r\n\r\n");
  client.send("2\r\nhi\r\n");
  CHECK(client.read_until("hi\r\n") == "2\r\nhi\r\n");
  client.send("3\r\nyou\r\n");
  CHECK(client.read_until("you\r\n") == "3\r\nyou\r\n");
  client.send("0\r\n\r\n");
  CHECK(client.read_all() == "8\r\ncomplete\r\n0\r\n\r\n");
}

TEST_CASE("a client waits while its body is not taken", "[http][server]") {
  constexpr std::size_t size = 8u << 20;
  struct Reading : std::enable_shared_from_this<Reading> {
    std::shared_ptr<HttpBody> body;
    std::shared_ptr<HttpReply> reply;
    std::size_t total = 0;
    std::size_t largest = 0;
    void run() {
      body->read([self = shared_from_this()](const HttpPart& part) {
        self->total += part.bytes.size();
        self->largest = std::max(self->largest, part.bytes.size());
        if (part.state == HttpBodyState::open) return self->run();
        self->reply->respond({.body = std::to_string(self->total)});
      });
    }
  };
  const auto reading = std::make_shared<Reading>();
  auto server = server_with(
      [&](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        reading->body = request.incoming;
        reading->reply = reply;
        reading->run();
      },
      {.body_size_max = 10, .untaken_max = 1000});
  Client client(server->endpoint());
  client.send("POST /stream HTTP/1.1\r\nConnection: close\r\nContent-Length: " +
              std::to_string(size) + "\r\n\r\n");
  client.send(std::string(size, 'x'));
  CHECK(client.read_all().ends_with("\r\n\r\n" + std::to_string(size)));
  server.reset();
  CHECK(reading->largest < 100'000);  // One portion from the socket may come on top of the limit.
}

TEST_CASE("a response before the end of the body ends the connection", "[http][server]") {
  std::promise<HttpBodyState> state;
  auto server =
      server_with([&](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        request.incoming->read([&](const HttpPart& part) { state.set_value(part.state); });
        reply->respond({.status = 403});
      });
  Client client(server->endpoint());
  client.send(stream_head);
  const std::string text = client.read_all();
  CHECK(text.starts_with("HTTP/1.1 403 "));
  CHECK(contains(text, "Connection: close\r\n"));
  CHECK(state.get_future().get() == HttpBodyState::lost);
}

TEST_CASE("a handler learns that the client left before the end of the body", "[http][server]") {
  std::promise<HttpBodyState> state;
  std::promise<void> asked;
  auto server =
      server_with([&](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        request.incoming->read([&, reply](const HttpPart& part) { state.set_value(part.state); });
        asked.set_value();
      });
  Client client(server->endpoint());
  client.send(stream_head);
  asked.get_future().wait();
  client.close();
  CHECK(state.get_future().get() == HttpBodyState::lost);
}

TEST_CASE("a client that waits for permission may send once its body is read", "[http][server]") {
  auto server = server_with([](const HttpRequest& request,
                               const std::shared_ptr<HttpReply>& reply) {
    request.incoming->read([reply](const HttpPart& part) { reply->respond({.body = part.bytes}); });
  });
  Client client(server->endpoint());
  client.send("POST /stream HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n");
  CHECK(client.read_until("\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n");
  client.send("x");
  CHECK(client.read_until("\r\n\r\nx").starts_with("HTTP/1.1 200 OK\r\n"));
}

TEST_CASE("pipelined requests are answered in their order", "[http][server]") {
  std::shared_ptr<HttpReply> first;
  auto server =
      server_with([&](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
        if (request.path == "/1") return void(first = reply);
        reply->respond({.body = "second"});
        std::exchange(first, nullptr)->respond({.body = "first"});
      });
  Client client(server->endpoint());
  client.send("GET /1 HTTP/1.1\r\n\r\nGET /2 HTTP/1.1\r\nConnection: close\r\n\r\n");
  const std::string text = client.read_all();
  CHECK(text.starts_with("HTTP/1.1 200 OK\r\n"));
  CHECK(text.find("first") < text.find("second"));
  CHECK(contains(text, "Content-Length: 5\r\n\r\nfirst"));
}

TEST_CASE("each write to a stream is one chunk, and the client's departure is noticed",
          "[http][server]") {
  std::promise<void> gone;
  std::shared_ptr<HttpStream> stream;
  auto server = server_with([&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
    stream = reply->stream({.content_type = "text/plain"});
    stream->on_closed([&] { gone.set_value(); });
    stream->write("hello");
    stream->write("0123456789abcdef");
  });
  Client client(server->endpoint());
  client.send("POST / HTTP/1.1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
  const std::string head = client.read_until("\r\n\r\n");
  CHECK(contains(head, "Transfer-Encoding: chunked\r\n"));
  CHECK(!contains(head, "Content-Length"));
  CHECK(client.read_until("f\r\n") == "5\r\nhello\r\n10\r\n0123456789abcdef\r\n");

  client.close();
  CHECK(gone.get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready);
  CHECK(!stream->write("more"));
}

TEST_CASE("many streams send the same chunks, and older clients get them without sizes",
          "[http][server]") {
  std::vector<std::shared_ptr<HttpStream>> streams;
  std::promise<void> opened;
  auto server = server_with([&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
    streams.push_back(reply->stream({}));
    if (streams.size() == 2) opened.set_value();
  });
  Client client(server->endpoint());
  Client old_client(server->endpoint());
  client.send("GET / HTTP/1.1\r\n\r\n");
  old_client.send("GET / HTTP/1.0\r\n\r\n");
  opened.get_future().wait();
  const std::string large(10'000, 'x');  // Sent without copying it.
  for (const auto& stream : streams) stream->write("first");
  std::promise<void> sent;
  HttpStream::write_to_all(streams, SharedChunks({"second", large}), [&] { sent.set_value(); });
  sent.get_future().wait();
  for (const auto& stream : streams) stream->close();
  CHECK(client.read_all().ends_with("\r\n\r\n5\r\nfirst\r\n6\r\nsecond\r\n2710\r\n" + large +
                                    "\r\n0\r\n\r\n"));
  CHECK(old_client.read_all().ends_with("\r\n\r\nfirstsecond" + large));
}

TEST_CASE("closing a stream ends the response and the connection", "[http][server]") {
  std::promise<bool> wrote_after_close;
  auto server = server_with([&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
    const auto stream = reply->stream({});
    stream->write("x");
    stream->close();
    wrote_after_close.set_value(stream->write("y"));
  });
  Client client(server->endpoint());
  client.send("GET / HTTP/1.1\r\n\r\n");
  CHECK(client.read_all().ends_with("\r\n\r\n1\r\nx\r\n0\r\n\r\n"));
  CHECK(!wrote_after_close.get_future().get());
}

TEST_CASE("a client that does not read is disconnected", "[http][server]") {
  std::promise<std::shared_ptr<HttpStream>> opened;
  auto server = server_with(
      [&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
        opened.set_value(reply->stream({}));
      },
      {.unsent_max = 100'000});
  Client client(server->endpoint());
  client.send("GET / HTTP/1.1\r\n\r\n");
  const auto stream = opened.get_future().get();
  // The system buffers some megabytes for the client.
  std::size_t written = 0;
  while (written < (100u << 20) && stream->write(std::string(50'000, 'x'))) written += 50'000;
  CHECK(written < (100u << 20));
}

TEST_CASE("a client that does not read shared chunks is disconnected", "[http][server]") {
  std::promise<void> gone;
  auto server = server_with(
      [&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) {
        const auto stream = reply->stream({});
        stream->on_closed([&] { gone.set_value(); });
        const SharedChunks chunks({std::string(50'000, 'x')});
        for (int i = 0; i < 2000; ++i) HttpStream::write_to_all({stream}, chunks);
      },
      {.unsent_max = 100'000});
  Client client(server->endpoint());
  client.send("GET / HTTP/1.1\r\n\r\n");
  CHECK(gone.get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready);
}

TEST_CASE("a request that is too large is answered before the connection ends", "[http][server]") {
  auto server = server_with([](const HttpRequest&, const std::shared_ptr<HttpReply>&) {},
                            {.body_size_max = 10});
  Client client(server->endpoint());
  client.send("POST / HTTP/1.1\r\nContent-Length: 11\r\n\r\n12345678901");
  CHECK(client.read_all().starts_with("HTTP/1.1 413 Payload Too Large\r\n"));
}

TEST_CASE("a client learns that its request was dropped", "[http][server]") {
  auto server = server_with([](const HttpRequest&, const std::shared_ptr<HttpReply>&) {});
  Client client(server->endpoint());
  client.send("GET / HTTP/1.1\r\nConnection: close\r\n\r\n");
  CHECK(client.read_all().starts_with("HTTP/1.1 500 "));
}

TEST_CASE("a server can end while replies are open", "[http][server]") {
  std::promise<std::shared_ptr<HttpReply>> asked;
  auto server = server_with(
      [&](const HttpRequest&, const std::shared_ptr<HttpReply>& reply) { asked.set_value(reply); });
  Client client(server->endpoint());
  client.send("GET / HTTP/1.1\r\n\r\n");
  const auto reply = asked.get_future().get();
  server.reset();
  reply->respond({.body = "too late"});
  CHECK(client.read_all() == "");
}

}  // namespace cluster::http
