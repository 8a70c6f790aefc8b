#include "base/text/json_writer.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/text/json_text.hpp"

namespace cluster {
namespace {

bool needs_no_escape(char c) { return c >= ' ' && c < 0x7f && c != '"' && c != '\\'; }

}  // namespace

void append_json_string(std::string_view text, std::string& out) {
  if (!std::ranges::all_of(text, needs_no_escape)) {
    out += printed(nlohmann::json(text));
    return;
  }
  out += '"';
  out += text;
  out += '"';
}

}  // namespace cluster
