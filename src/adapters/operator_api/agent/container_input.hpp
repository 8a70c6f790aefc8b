// The input of a session, which a client of Mesos' agent API sends while the session runs:
// ATTACH_CONTAINER_INPUT, whose body is a series of records without an end.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/mesos/codec.hpp"
#include "node/gateway/http.hpp"
#include "schema/mesos/agent.pb.h"

namespace cluster::gateway {

class ContainerInput : public std::enable_shared_from_this<ContainerInput> {
 public:
  using Call = mesos::agent::Call;
  // Writes input to a session. `on_written` gets the response if the session takes nothing more.
  // Both may be called on any thread, one after another.
  using OnWritten = std::function<void(std::optional<HttpResponse>)>;
  using Write =
      std::function<void(const std::string& container, std::vector<Call>, OnWritten on_written)>;

  ContainerInput(std::shared_ptr<http::HttpBody> body, mesos::Format format,
                 std::shared_ptr<HttpReply> reply, Write write);

  // Reads the next part of the body. This object lives until the body or the session ends.
  void read();

 private:
  void take(http::HttpPart);
  // Moves the calls of all complete records from `rest_` to `calls`. Returns what is wrong.
  std::string take_calls(std::vector<Call>& calls);
  std::string add(std::string_view record, std::vector<Call>& calls);

  const std::shared_ptr<http::HttpBody> body_;
  const mesos::Format format_;
  const std::shared_ptr<HttpReply> reply_;
  const Write write_;
  std::string rest_;       // The beginning of a record.
  std::string container_;  // The first record names it.
};

}  // namespace cluster::gateway
