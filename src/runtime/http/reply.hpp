// The objects through which handlers respond, and read bodies, from any thread.
#pragma once

#include <cstddef>
#include <memory>

#include "cluster/op.hpp"
#include "runtime/http/http.hpp"

namespace cluster::http {

class Connection;
struct Exchange;

std::shared_ptr<HttpReply> make_reply(std::shared_ptr<Executor> loop, std::weak_ptr<Connection>,
                                      std::shared_ptr<Exchange>, std::size_t unsent_max);
std::shared_ptr<HttpBody> make_body(std::shared_ptr<Executor> loop, std::weak_ptr<Connection>,
                                    std::shared_ptr<Exchange>);

}  // namespace cluster::http
