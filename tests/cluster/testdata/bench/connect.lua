-- A workload of sysbench: connect, read one row, and close, as a web request without a pool does.
require("oltp_common")

function thread_init()
   drv = sysbench.sql.driver()
end

function thread_done()
end

function event()
   local con = drv:connect()
   assert(con:query_row("SELECT c FROM sbtest1 WHERE id = " .. sysbench.rand.default(1, sysbench.opt.table_size)))
   con:disconnect()
end
