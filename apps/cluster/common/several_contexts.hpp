// Lets a command work on several clusters: `--context eu,us`.
#pragma once

#include <future>
#include <string>
#include <utility>
#include <vector>

#include "client.hpp"

namespace cluster::app {

bool names_several_contexts(const ConnectOptions&);

// Returns the options for each context. Fails if one does not exist, or if a token, a certificate
// or an address is given, which can belong to only one of the clusters.
Result<std::vector<ConnectOptions>> split_contexts(const ConnectOptions&);

// Runs `query` for all contexts at once, so that an unreachable cluster does not delay the others.
template <class Query>
auto query_contexts(const std::vector<ConnectOptions>& contexts, const Query& query) {
  std::vector<std::future<decltype(query(contexts.front()))>> results;
  results.reserve(contexts.size());
  for (const ConnectOptions& one : contexts)
    results.push_back(std::async(std::launch::async, query, one));
  return results;
}

// Adds the member "context" to the JSON of an object, unless `context` is empty.
std::string with_context(const std::string& json, const std::string& context);

}  // namespace cluster::app
