// Sends the masters those chunks of uploads (api/model/uploads.hpp) that they lack.
#pragma once

#include <vector>

#include "api/wire/input_messages.hpp"
#include "client/call.hpp"

namespace cluster::calls {

// `request` names the role and the job. The chunks of each upload end with its manifest.
Op<void> store_upload_chunks(Call, wire::PutUploadChunk request, std::vector<Bytes> chunks);

}  // namespace cluster::calls
