// Routes whose bodies are files: job files, uploads, and backups of the masters. None uses the
// master's disk.
#pragma once

#include <string>
#include "client/call.hpp"
#include "node/gateway/web/call.hpp"

namespace cluster::gateway {

// Parses the body as a job file, and yields its `JobSpec` as JSON.
Op<std::string> parse_job_spec(calls::Call, WebCall);

// Stores the body as an upload with one file (api/model/uploads.hpp), and yields its digest as
// JSON.
Op<std::string> store_upload(calls::Call, WebCall);

// Responds by itself, as fast as the client reads, and yields an empty text.
Op<std::string> send_backup(calls::Call, WebCall);

}  // namespace cluster::gateway
