// The latest calls that this copy has run, and the trace that is made from those of all copies.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "functions/engine.hpp"

namespace cluster::functions {

inline constexpr const char* history_handler = "cluster.history";

class History {
 public:
  struct Span {
    std::string name{};
    Duration began{};  // On this copy's clock, but since 1970 when it is encoded.
    Duration took{};
    bool has_failed = false;
    CLUSTER_FIELDS(name, began, took, has_failed)
  };

  explicit History(runtime::Host& host) : host_(host) {}

  void add(const std::string& name, Time began, Duration took, bool has_failed);
  Bytes encoded() const;

 private:
  runtime::Host& host_;
  std::vector<Span> spans_;
  std::size_t added_ = 0;
};

// Yields JSON in the Trace Event Format, with a process for each copy.
Op<std::string> gather_trace(std::shared_ptr<Engine>);

}  // namespace cluster::functions
