#include "runtime/http/response_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <iterator>

#include "runtime/http/connection.hpp"

namespace cluster::http {
namespace {

struct Reason {
  int status = 0;
  const char* phrase = "";
};
// Only people read the phrases, so those of other statuses may be missing.
constexpr Reason reasons[] = {{101, "Switching Protocols"},
                              {200, "OK"},
                              {201, "Created"},
                              {202, "Accepted"},
                              {204, "No Content"},
                              {302, "Found"},
                              {303, "See Other"},
                              {304, "Not Modified"},
                              {307, "Temporary Redirect"},
                              {400, "Bad Request"},
                              {401, "Unauthorized"},
                              {403, "Forbidden"},
                              {404, "Not Found"},
                              {405, "Method Not Allowed"},
                              {406, "Not Acceptable"},
                              {408, "Request Timeout"},
                              {409, "Conflict"},
                              {411, "Length Required"},
                              {413, "Payload Too Large"},
                              {415, "Unsupported Media Type"},
                              {422, "Unprocessable Entity"},
                              {429, "Too Many Requests"},
                              {431, "Request Header Fields Too Large"},
                              {500, "Internal Server Error"},
                              {501, "Not Implemented"},
                              {502, "Bad Gateway"},
                              {503, "Service Unavailable"},
                              {504, "Gateway Timeout"}};

const char* phrase_of(int status) {
  const auto* found = std::ranges::find(reasons, status, &Reason::status);
  return found == std::end(reasons) ? "" : found->phrase;
}

std::string begin_head(const HttpResponse& response) {
  std::string text = "HTTP/1.1 " + std::to_string(response.status) + ' ' +
                     phrase_of(response.status) + "\r\nDate: ";
  std::array<char, 40> date{};
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  gmtime_r(&now, &parts);
  text.append(date.data(),
              std::strftime(date.data(), date.size(), "%a, %d %b %Y %H:%M:%S GMT", &parts));
  text += "\r\n";
  if (!response.content_type.empty()) text += "Content-Type: " + response.content_type + "\r\n";
  for (const auto& [name, value] : response.headers) text += name + ": " + value + "\r\n";
  return text;
}

}  // namespace

std::string response_text(const HttpResponse& response, const Exchange& exchange) {
  std::string text = begin_head(response);
  if (response.status != 204) {  // Such a response has no body.
    text += "Content-Length: " + std::to_string(response.body.size()) + "\r\n";
  }
  if (!exchange.keeps_alive) {
    text += "Connection: close\r\n";
  } else if (!exchange.takes_chunks) {
    text += "Connection: keep-alive\r\n";
  }
  text += "\r\n";
  if (!exchange.wants_only_head) text += response.body;
  return text;
}

std::string stream_head_text(const HttpResponse& head, const Exchange& exchange) {
  if (exchange.switches_protocol && exchange.is_raw) {
    HttpResponse switching = head;
    switching.status = 101;
    return begin_head(switching) + "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n";
  }
  return begin_head(head) + (exchange.takes_chunks
                                 ? "Transfer-Encoding: chunked\r\nConnection: keep-alive\r\n\r\n"
                                 : "Connection: close\r\n\r\n");
}

std::string chunk_head_text(std::size_t size) {
  std::array<char, 20> digits{};
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), size, 16).ptr;
  return std::string(digits.data(), static_cast<std::size_t>(end - digits.data())) + "\r\n";
}

}  // namespace cluster::http
