// The only file that includes Asio. Asio serves as the reactor: readiness of descriptors, timers,
// name resolution. The socket calls are our own (socket.hpp), because Asio 1.22 creates sockets
// that a concurrent fork and exec inherits.
//
// All of Asio's global names are renamed, because the linker would otherwise merge our inline
// functions with those of an embedding program that has another version or other settings.
#pragma once

#ifdef ASIO_DETAIL_CONFIG_HPP
#error "runtime/net/asio.hpp must come before any other header of Asio"
#endif

#define asio cluster_asio
#define asio_detail_posix_thread_function cluster_asio_detail_posix_thread_function
#define asio_signal_handler cluster_asio_signal_handler
#define asio_execution_bulk_execute_fn cluster_asio_execution_bulk_execute_fn
#define asio_execution_connect_fn cluster_asio_execution_connect_fn
#define asio_execution_execute_fn cluster_asio_execution_execute_fn
#define asio_execution_schedule_fn cluster_asio_execution_schedule_fn
#define asio_execution_set_done_fn cluster_asio_execution_set_done_fn
#define asio_execution_set_error_fn cluster_asio_execution_set_error_fn
#define asio_execution_set_value_fn cluster_asio_execution_set_value_fn
#define asio_execution_start_fn cluster_asio_execution_start_fn
#define asio_execution_submit_fn cluster_asio_execution_submit_fn
#define asio_handler_alloc_helpers cluster_asio_handler_alloc_helpers
#define asio_handler_cont_helpers cluster_asio_handler_cont_helpers
#define asio_handler_invoke_helpers cluster_asio_handler_invoke_helpers
#define asio_prefer_fn cluster_asio_prefer_fn
#define asio_query_fn cluster_asio_query_fn
#define asio_require_concept_fn cluster_asio_require_concept_fn
#define asio_require_fn cluster_asio_require_fn

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
