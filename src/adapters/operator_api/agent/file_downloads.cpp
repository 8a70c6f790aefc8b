#include "adapters/operator_api/agent/file_downloads.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/api_request.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t piece_size = 256 * 1024;
constexpr std::size_t waiting_max = 1024 * 1024;  // Reads no further piece while more waits.
constexpr Duration client_look_interval = std::chrono::milliseconds(10);

// Tasks choose the names of their files, which must not end the header or its quotes.
std::string header_name(std::string name) {
  std::ranges::replace_if(
      name, [](char c) { return c < ' ' || c == 0x7f || c == '"' || c == '\\'; }, '_');
  return name;
}

}  // namespace

int status_of_file(Errc code) {
  switch (code) {
    case Errc::not_found: return 404;
    case Errc::invalid_argument: return 400;
    case Errc::permission: return 403;
    default: return 500;
  }
}

FileDownloads::FileDownloads(runtime::Host& host, const agentlib::SandboxFiles& files)
    : host_(host), files_(files), alarm_(host.make_alarm([this] { on_wake(); })) {}

void FileDownloads::start(const std::string& path, std::shared_ptr<HttpReply> reply) {
  downloads_.push_back({.path = path, .reply = std::move(reply)});
  read_next(std::prev(downloads_.end()));
}

void FileDownloads::read_next(Downloads::iterator download) {
  download->is_reading = true;
  auto on_read = lifeline_.guard([this, download](Result<agentlib::SandboxFilePart> piece) {
    on_piece(download, std::move(piece));
  });
  host_.post_disk([&host = host_, files = files_, path = download->path, offset = download->offset,
                   on_read = std::move(on_read)]() mutable {
    auto piece = files.read(path, offset, piece_size);
    host.post([on_read = std::move(on_read), piece = std::move(piece)]() mutable {
      on_read(std::move(piece));
    });
  });
}

void FileDownloads::on_piece(Downloads::iterator download,
                             Result<agentlib::SandboxFilePart> piece) {
  download->is_reading = false;
  if (!piece && !download->stream) {
    download->reply->respond(refusal(status_of_file(piece.error().code), piece.error().context));
  }
  // A rotated log begins with what is kept, but must have no hole.
  if (!piece || (download->stream && piece->offset > download->offset)) {
    if (download->stream) download->stream->abort();
    downloads_.erase(download);
    return;
  }
  if (!download->stream) {
    HttpResponse head{.content_type = "application/octet-stream"};
    const std::string name = header_name(download->path.substr(download->path.rfind('/') + 1));
    head.headers.emplace_back("Content-Disposition", "attachment; filename=\"" + name + "\"");
    if (piece->data.size() == piece->size) {
      head.body = std::move(piece->data);
      download->reply->respond(std::move(head));
      downloads_.erase(download);
      return;
    }
    download->stream = download->reply->stream(std::move(head));
  }
  // A file that grows is sent up to its size at this time.
  download->offset = piece->offset + piece->data.size();
  const bool is_end = piece->data.empty() || download->offset >= piece->size;
  const bool is_open = piece->data.empty() || download->stream->write(std::move(piece->data));
  if (is_end || !is_open) {
    download->stream->close();
    downloads_.erase(download);
  } else if (download->stream->waiting_bytes() > waiting_max) {
    alarm_->set(host_.now() + client_look_interval);
  } else {
    read_next(download);
  }
}

void FileDownloads::on_wake() {
  bool is_waiting = false;
  for (auto download = downloads_.begin(); download != downloads_.end(); ++download) {
    if (download->is_reading || !download->stream) continue;
    if (download->stream->waiting_bytes() > waiting_max) {
      is_waiting = true;
    } else {
      read_next(download);
    }
  }
  if (is_waiting) alarm_->set(host_.now() + client_look_interval);
}

}  // namespace cluster::gateway
