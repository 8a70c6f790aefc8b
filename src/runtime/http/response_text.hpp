// Responses as HTTP/1.1 sends them.
#pragma once

#include <cstddef>
#include <string>

#include "runtime/http/http.hpp"

namespace cluster::http {

struct Exchange;

std::string response_text(const HttpResponse&, const Exchange&);
std::string stream_head_text(const HttpResponse& head, const Exchange&);
std::string chunk_head_text(std::size_t size);

}  // namespace cluster::http
