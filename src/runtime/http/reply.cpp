#include "runtime/http/reply.hpp"

#include <utility>

#include "runtime/http/connection.hpp"

namespace cluster::http {
namespace {

// Calls functions of the connection on the server's thread, in order.
struct Way {
  std::shared_ptr<Executor> loop;
  std::weak_ptr<Connection> connection;
  std::shared_ptr<Exchange> exchange;
  std::size_t unsent_max;

  // Calls `otherwise` if the connection no longer exists.
  template <class F, class G>
  void run(F f, G otherwise) const {
    loop->execute([connection = connection, exchange = exchange, f = std::move(f),
                   otherwise = std::move(otherwise)]() mutable {
      if (auto open = connection.lock()) return f(*open, exchange);
      exchange->is_closed = true;
      otherwise();
    });
  }
  template <class F>
  void run(F f) const {
    run(std::move(f), [] {});
  }
  void watch(const std::function<void()>& observer) const {
    run([observer](Connection& open, const auto& its) { open.watch(its, observer); }, observer);
  }
};

class Stream final : public HttpStream {
 public:
  explicit Stream(Way way) : way_(std::move(way)) {}

  bool write(std::string chunk) override {
    Exchange& exchange = *way_.exchange;
    if (exchange.is_closed) return false;
    if (!count(chunk.size())) {
      exchange.is_closed = true;
      way_.run([](Connection& open, const auto& its) { open.drop_slow(its); });
      return false;
    }
    way_.run([chunk = std::move(chunk)](Connection& open, const auto& its) {
      open.add_chunk(its, chunk);
    });
    return true;
  }

  void close() override {
    way_.exchange->is_closed = true;
    way_.run([](Connection& open, const auto& its) { open.end_stream(its); });
  }

  void abort() override {
    way_.exchange->is_closed = true;
    way_.run([](Connection& open, const auto&) { open.abort_stream(); });
  }

  void on_closed(std::function<void()> observer) override { way_.watch(observer); }

  void on_drained(std::function<void()> observer) override {
    way_.run([observer = std::move(observer)](Connection& open, const auto& its) {
      open.watch_drain(its, observer);
    });
  }

  std::size_t waiting_bytes() const override { return way_.exchange->waiting; }

 private:
  void run(std::function<void()> f) override { way_.loop->execute(std::move(f)); }

  void write_now(const SharedChunks& chunks) override {
    const auto open = way_.connection.lock();
    if (!open || way_.exchange->is_complete) return;
    if (!count(chunks.plain().size())) return open->drop_slow(way_.exchange);
    open->add_chunks(way_.exchange, chunks);
  }

  void call_after_sending(std::function<void()> f) override {
    const auto open = way_.connection.lock();
    open ? open->call_after_flush(std::move(f)) : f();
  }

  // Counts what is about to be written. Returns false if too much waits for the client already.
  bool count(std::size_t size) {
    Exchange& exchange = *way_.exchange;
    if (exchange.waiting > way_.unsent_max + exchange.largest) return false;
    exchange.waiting += size;
    if (exchange.largest < size) exchange.largest = size;
    return true;
  }

  const Way way_;
};

class Reply final : public HttpReply {
 public:
  explicit Reply(Way way) : way_(std::move(way)) {}
  ~Reply() override {
    if (is_used_) return;
    respond({.status = 500, .content_type = "text/plain", .body = "the request was dropped\n"});
  }

  void respond(HttpResponse response) override {
    is_used_ = true;
    way_.run([response = std::move(response)](Connection& open, const auto& its) {
      open.respond(its, response);
    });
  }

  std::shared_ptr<HttpStream> raw_stream(HttpResponse head) override {
    way_.run([](Connection&, const auto& its) {
      its->takes_chunks = false;
      its->is_raw = true;
    });
    return stream(std::move(head));
  }

  std::shared_ptr<HttpStream> stream(HttpResponse head) override {
    is_used_ = true;
    way_.run([head = std::move(head)](Connection& open, const auto& its) {
      open.begin_stream(its, head);
    });
    return std::make_shared<Stream>(way_);
  }

  void on_closed(std::function<void()> observer) override { way_.watch(observer); }

 private:
  const Way way_;
  bool is_used_ = false;
};

class Body final : public HttpBody {
 public:
  explicit Body(Way way) : way_(std::move(way)) {}

  void read(std::function<void(HttpPart)> take) override {
    way_.run([take](Connection& open, const auto& its) { open.read_body(its, take); },
             [take] { take({.state = HttpBodyState::lost}); });
  }

 private:
  const Way way_;
};

}  // namespace

void HttpStream::write_to_all(std::vector<std::shared_ptr<HttpStream>> streams,
                              const SharedChunks& chunks, std::function<void()> on_sent) {
  if (streams.empty()) return on_sent();
  HttpStream& first = *streams.front();
  first.run([streams = std::move(streams), chunks, on_sent = std::move(on_sent)] {
    for (const auto& stream : streams) stream->write_now(chunks);
    streams.back()->call_after_sending(on_sent);  // The connections send in this order.
  });
}

std::shared_ptr<HttpReply> make_reply(std::shared_ptr<Executor> loop,
                                      std::weak_ptr<Connection> connection,
                                      std::shared_ptr<Exchange> exchange, std::size_t unsent_max) {
  return std::make_shared<Reply>(Way{.loop = std::move(loop),
                                     .connection = std::move(connection),
                                     .exchange = std::move(exchange),
                                     .unsent_max = unsent_max});
}

std::shared_ptr<HttpBody> make_body(std::shared_ptr<Executor> loop,
                                    std::weak_ptr<Connection> connection,
                                    std::shared_ptr<Exchange> exchange) {
  return std::make_shared<Body>(Way{.loop = std::move(loop),
                                    .connection = std::move(connection),
                                    .exchange = std::move(exchange),
                                    .unsent_max = 0});
}

}  // namespace cluster::http
