-- A workload of sysbench: one upsert with autocommit for each value, as a feature store writes.
require("oltp_common")

function prepare_statements()
end

function event()
   local value = sysbench.rand.string(string.rep("@", 32))
   con:query(string.format([[
      INSERT INTO features (entity_key, feature_name, value, event_ts) VALUES ('%032d', 'balance', '%s', '%s')
      ON DUPLICATE KEY UPDATE value = VALUES(value), event_ts = VALUES(event_ts)]],
      sysbench.rand.default(1, sysbench.opt.table_size), value, os.date("!%F %T")))
end
