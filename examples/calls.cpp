// The three ways to wait for a call, on a log with one member: block, use a callback, or suspend a
// coroutine. Also shows how to limit and cancel a call. Run:  calls DIRECTORY PORT
#include <cluster/log.hpp>
#include <cluster/op.hpp>
#include <cluster/secret.hpp>
#include <future>
#include <iostream>
#include <stop_token>

using cluster::Bytes;
using cluster::Log;
using cluster::Op;
using cluster::Position;
using cluster::Result;

// Blocks the calling thread.
Result<Position> by_waiting(Log& log) { return log.append(Bytes("waited for")).get(); }

// Continues where the runtime delivers callbacks.
void by_callback(Log& log, std::promise<Result<Position>>& done) {
  log.append(Bytes("called back")).then([&done](Result<Position> at) { done.set_value(at); });
}

// Suspends the coroutine. The function returns an `Op` itself, so that coroutines can use each
// other.
Op<Position> by_coroutine(Log& log) {
  Bytes first("suspended");
  Result<Position> at = co_await log.append(first);
  if (!at) co_return at;
  Bytes second("and again");
  Result<Position> next = co_await log.append(second);
  co_return next;
}

int main(int argc, char** argv) {
  if (argc != 3) return std::cerr << "usage: calls DIRECTORY PORT\n", 2;
  auto port = static_cast<std::uint16_t>(std::stoul(argv[2]));
  cluster::LogOptions options{.directory = argv[1],
                              .cluster = cluster::ClusterUid(44),
                              .self = cluster::NodeId(1),
                              .members = {{cluster::NodeId(1), {"127.0.0.1", port}}}};
  auto tls = cluster::tls_from_secret(cluster::make_secret().value()).value();
  cluster::Runtime runtime = cluster::Runtime::threads({.security = tls});
  auto log = Log::open(runtime, options);
  if (!log) return std::cerr << log.error().message() << "\n", 1;
  auto say = [](const char* how, const Result<Position>& at) {
    std::cout << how << ": " << (at ? "appended" : at.error().message()) << std::endl;
  };

  say("future", by_waiting(*log));
  std::promise<Result<Position>> called;
  by_callback(*log, called);
  say("callback", called.get_future().get());
  say("coroutine", by_coroutine(*log).get());

  std::stop_source stop;
  stop.request_stop();
  auto cancelled =
      log->append(Bytes("never"), {.timeout = std::chrono::seconds(2), .cancel = stop.get_token()});
  say("cancelled", cancelled.get());

  auto several = log->append({Bytes("one"), Bytes("two"), Bytes("three")}).get();
  std::cout << "several: " << (several ? several->size() : 0) << std::endl;
}
