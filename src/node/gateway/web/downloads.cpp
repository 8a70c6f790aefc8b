#include "node/gateway/web/downloads.hpp"

#include <utility>

#include "base/text/url_encoding.hpp"

namespace cluster::gateway {
namespace {

constexpr std::uint32_t download_piece = 1u << 20;
constexpr std::size_t untaken_max = 4u << 20;  // Reads no further piece while more waits.
constexpr Duration browser_pause = std::chrono::milliseconds(20);
constexpr Duration agent_patience = std::chrono::seconds(10);

// Browsers must save the file, and never show it as a page: a task may have written a script.
HttpResponse attachment(const std::string& path) {
  const std::string name = url_encoded(path.substr(path.rfind('/') + 1));
  return {.content_type = "application/octet-stream",
          .headers = {{"Content-Disposition", "attachment; filename*=UTF-8''" + name},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Cache-Control", "no-store"}}};
}

}  // namespace

Downloads::Downloads(runtime::Host& host, admin::Client& agents)
    : host_(host), agents_(agents), alarm_(host.make_alarm([this] { look_at_slow(); })) {}

void Downloads::start(const WebCall& call, const admin::AgentTarget& agent, wire::ReadFile file) {
  file.size_max = download_piece;
  read_next(
      std::make_shared<Download>(Download{.call = call, .agent = agent, .next = std::move(file)}));
}

void Downloads::read_next(const Pointer& download) {
  agents_.ask_agent(download->agent, download->next, agent_patience)
      .then(lifeline_.guard([this, download](Result<wire::AdminBody> body) {
        pass_on(download, admin::expect<wire::LogChunk>(std::move(body)));
      }));
}

void Downloads::pass_on(const Pointer& download, Result<wire::LogChunk> chunk) {
  if (!chunk) {
    return download->stream ? download->stream->abort() : download->call.refuse(chunk.error());
  }
  // A rotated log begins with what is kept, but must have no hole.
  if (download->stream && chunk->offset > download->next.offset) return download->stream->abort();
  std::string data(chunk->data.view());
  download->next.offset = chunk->offset + data.size();
  if (!download->stream) {
    HttpResponse head = attachment(download->next.path);
    if (chunk->ended) {
      head.body = std::move(data);
      return download->call.reply->respond(std::move(head));
    }
    download->stream = download->call.reply->stream(std::move(head));
  }
  const bool is_open = data.empty() || download->stream->write(std::move(data));
  if (!is_open || chunk->ended) return download->stream->close();
  if (download->stream->waiting_bytes() <= untaken_max) return read_next(download);
  slow_.push_back(download);
  alarm_->set(host_.now() + browser_pause);
}

void Downloads::look_at_slow() {
  for (const Pointer& download : std::exchange(slow_, {})) {
    if (download->stream->waiting_bytes() <= untaken_max) {
      read_next(download);
    } else if (download->stream->write({})) {  // The browser is still there.
      slow_.push_back(download);
    }
  }
  if (!slow_.empty()) alarm_->set(host_.now() + browser_pause);
}

}  // namespace cluster::gateway
