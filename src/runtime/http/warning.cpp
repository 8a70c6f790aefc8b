#include "runtime/http/warning.hpp"

#include <utility>

namespace cluster::http {
namespace {

class WarningReply final : public HttpReply {
 public:
  WarningReply(std::shared_ptr<HttpReply> reply, std::string text)
      : reply_(std::move(reply)), text_(std::move(text)) {}

  void respond(HttpResponse response) override { reply_->respond(warned(std::move(response))); }
  std::shared_ptr<HttpStream> stream(HttpResponse head) override {
    return reply_->stream(warned(std::move(head)));
  }
  std::shared_ptr<HttpStream> raw_stream(HttpResponse head) override {
    return reply_->raw_stream(warned(std::move(head)));
  }
  void on_closed(std::function<void()> observer) override {
    reply_->on_closed(std::move(observer));
  }

 private:
  HttpResponse warned(HttpResponse response) const {
    add_warning(text_, response);
    return response;
  }

  const std::shared_ptr<HttpReply> reply_;
  const std::string text_;
};

}  // namespace

void add_warning(std::string text, HttpResponse& response) {
  for (char& c : text) {
    if (c < ' ' || c > '~' || c == '"' || c == '\\') c = '\'';
  }
  response.headers.emplace_back("Warning", "299 cluster \"" + text + "\"");
}

std::shared_ptr<HttpReply> with_warning(std::shared_ptr<HttpReply> reply, std::string text) {
  if (text.empty()) return reply;
  return std::make_shared<WarningReply>(std::move(reply), std::move(text));
}

}  // namespace cluster::http
