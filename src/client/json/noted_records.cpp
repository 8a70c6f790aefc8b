// Describes the records that calls keep in receipts (receipt_notes.hpp), so that these calls do not
// link the table of all methods. tools/bindings.d/cpp_output.py lists the records.
#include "client/json/public_shape.hpp"
#include "cluster/client.hpp"

// The generated code needs the headers above.
#include "client/json/generated/noted_records.inc"
