#include "runtime/http/response_decoder.hpp"

#include <llhttp.h>

#include <algorithm>

namespace cluster::http {
namespace {

constexpr std::size_t response_line_size_max = 64 << 10;
constexpr std::size_t response_headers_max = 1000;

Error malformed_response(const std::string& what) {
  return Error{Errc::protocol, "the server's response is not valid HTTP: " + what};
}

}  // namespace

// llhttp gets the head in whole lines, so each name arrives in one piece.
struct ResponseDecoder::Parser {
  Parser() {
    llhttp_settings_init(&settings);
    settings.on_header_field = on_name;
    settings.on_header_value = on_value;
    settings.on_headers_complete = on_head;
    settings.on_body = on_body;
    settings.on_chunk_complete = on_chunk;
    settings.on_message_complete = on_complete;
    llhttp_init(&state, HTTP_RESPONSE, &settings);
    state.data = this;
  }

  static Parser& of(llhttp_t* parser) { return *static_cast<Parser*>(parser->data); }

  static int on_name(llhttp_t* parser, const char* at, std::size_t size) {
    if (of(parser).has_head) return HPE_OK;  // Trailers are ignored.
    for (char& c : of(parser).head.headers.emplace_back(std::string(at, size), "").first) {
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return HPE_OK;
  }
  static int on_value(llhttp_t* parser, const char* at, std::size_t size) {
    if (of(parser).has_head || of(parser).head.headers.empty()) return HPE_OK;
    std::string& value = of(parser).head.headers.back().second.append(at, size);
    value.erase(value.find_last_not_of(" \t") + 1);
    return HPE_OK;
  }
  // Returns 1 if no body follows.
  static int on_head(llhttp_t* parser) {
    const int status = parser->status_code;
    parser->upgrade = 0;
    of(parser).head.status = status;
    of(parser).has_head = status >= 200;
    return status < 200 || status == 204 || status == 304 ? 1 : 0;
  }
  static int on_body(llhttp_t* parser, const char* at, std::size_t size) {
    if (size > 0) of(parser).body->append(at, size);
    return HPE_OK;
  }
  static int on_chunk(llhttp_t* parser) {
    if (auto* ends = of(parser).chunk_ends) ends->push_back(of(parser).body->size());
    return HPE_OK;
  }
  static int on_complete(llhttp_t* parser) {
    of(parser).is_complete = true;
    return HPE_PAUSED;
  }

  // Some servers end lines with LF alone, which llhttp refuses.
  Result<void> parse_line() {
    if (line.ends_with('\r')) line.pop_back();
    if (lines == 0 && !line.starts_with("HTTP/1."))
      return malformed_response("it begins with \"" + line.substr(0, 40) + "\"");
    if (!line.empty() && lines++ > response_headers_max)
      return malformed_response("it has over 1000 header lines");
    return parse(std::exchange(line, {}) + "\r\n");
  }

  Result<void> parse(std::string_view data) {
    if (is_complete) return malformed_response("bytes follow its end");
    const llhttp_errno code = llhttp_execute(&state, data.data(), data.size());
    if (code == HPE_OK) return {};
    if (code != HPE_PAUSED) return malformed_response(llhttp_get_error_reason(&state));
    if (llhttp_get_error_pos(&state) == data.data() + data.size()) return {};
    return malformed_response("bytes follow its end");
  }

  llhttp_settings_t settings{};
  llhttp_t state{};
  HttpHead head;
  std::string line;  // The unfinished line of the head.
  std::size_t lines = 0;
  std::string* body = nullptr;  // It is valid during `push`.
  std::vector<std::size_t>* chunk_ends = nullptr;
  bool has_head = false;
  bool is_complete = false;
};

std::string_view HttpHead::header(std::string_view name) const {
  const auto found = std::find_if(headers.begin(), headers.end(),
                                  [name](const auto& one) { return one.first == name; });
  return found == headers.end() ? std::string_view() : std::string_view(found->second);
}

ResponseDecoder::ResponseDecoder() : parser_(std::make_unique<Parser>()) {}
ResponseDecoder& ResponseDecoder::operator=(ResponseDecoder&&) noexcept = default;
ResponseDecoder::~ResponseDecoder() = default;

Result<void> ResponseDecoder::push(std::string_view data, std::string& body,
                                   std::vector<std::size_t>* chunk_ends) {
  while (!data.empty()) {
    parser_->body = &body;
    parser_->chunk_ends = chunk_ends;
    if (has_head()) return parser_->parse(data);
    const std::size_t size = data.find('\n');
    parser_->line += data.substr(0, size);
    if (parser_->line.size() > response_line_size_max)
      return malformed_response("a line is longer than 64 KiB");
    if (size == data.npos) break;
    data.remove_prefix(size + 1);
    if (auto parsed = parser_->parse_line(); !parsed) return parsed;
    if (is_complete() && !has_head()) *this = {};  // That was an interim response.
  }
  return {};
}

Result<void> ResponseDecoder::end() {
  if (has_head()) llhttp_finish(&parser_->state);
  if (is_complete()) return {};
  return Error{Errc::unreachable, "the server closed the connection", Outcome::maybe};
}

bool ResponseDecoder::has_head() const { return parser_->has_head; }
const HttpHead& ResponseDecoder::head() const { return parser_->head; }
bool ResponseDecoder::is_complete() const { return parser_->is_complete; }

}  // namespace cluster::http
