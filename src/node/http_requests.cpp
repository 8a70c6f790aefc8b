#include "node/http_requests.hpp"

#include <string>
#include <system_error>
#include <utility>

#include "agentlib/files/web_request.hpp"
#include "runtime/net/threads/thread.hpp"
#include "runtime/net/web_request.hpp"

namespace cluster::node {
namespace {

using services::HttpAnswer;
using services::HttpRequest;

constexpr long connections_max = 200;

net::WebRequest to_request(HttpRequest question, const std::vector<std::string>& blocked_ranges) {
  const bool is_post = !question.json_body.empty();
  net::WebRequest request{
      .url = std::move(question.url),
      .body = std::move(question.json_body),
      .headers = is_post ? std::vector<std::string>{"Content-Type: application/json"}
                         : std::vector<std::string>(),
      .uses_proxies = false,
      .time_max = question.timeout,
      .body_size_max = 4u << 20};
  if (question.is_remote_only) agentlib::block_ranges_and_machine(request, blocked_ranges);
  return request;
}

}  // namespace

HttpRequests::~HttpRequests() {
  is_ending_ = true;
  {
    const std::lock_guard lock(mutex_);
    if (wake_) wake_();
  }
  if (thread_.joinable()) thread_.join();
}

void HttpRequests::send(HttpRequest question, Done done) {
  std::optional<Error> failure;
  {
    const std::lock_guard lock(mutex_);
    failure = failure_;
    if (!failure) new_.push_back({std::move(question), std::move(done)});
    if (wake_) wake_();
  }
  if (failure) return finish(std::move(done), *std::move(failure));
  if (thread_.joinable()) return;
  try {
    // It handles no signals: libcurl's writes to closed connections may raise SIGPIPE.
    thread_ = net::start_thread("cluster-web", [this] { refuse_all(serve()); });
  } catch (const std::system_error&) {
    refuse_all({Errc::overloaded, "the system allows no more threads"});
  }
}

void HttpRequests::refuse_all(const Error& why) {
  std::vector<Request> open;
  {
    const std::lock_guard lock(mutex_);
    wake_ = nullptr;
    failure_ = why;
    open = std::exchange(new_, {});
  }
  for (Request& request : open) finish(std::move(request.done), why);
}

void HttpRequests::finish(Done done, Result<HttpAnswer> answer) {
  host_.post([done = std::move(done), answer = std::move(answer)] { done(answer); });
}

Error HttpRequests::serve() {
  const auto transfers = net::WebTransfers::open(connections_max);
  if (!transfers) return transfers.error();
  {
    const std::lock_guard lock(mutex_);
    wake_ = [&all = **transfers] { all.wake(); };
  }
  bool is_running = true;
  while (is_running && !is_ending_) {
    std::vector<Request> fresh;
    {
      const std::lock_guard lock(mutex_);
      fresh = std::exchange(new_, {});
    }
    for (Request& request : fresh) {
      (*transfers)
          ->begin(to_request(std::move(request.question), blocked_ranges_),
                  [this, done = std::move(request.done)](Result<net::WebAnswer> got) {
                    if (!got) return finish(done, std::move(got).error());
                    finish(done, HttpAnswer{got->status, std::move(got->body)});
                  });
    }
    is_running = (*transfers)->run();
  }
  const std::lock_guard lock(mutex_);
  wake_ = nullptr;  // Before the transfers end.
  return {Errc::closed, "the process is exiting"};
}

}  // namespace cluster::node
