# Uses mysql2 alone, or with the pool of Active Record. proxy/drivers_test.go describes the dialogue.
require "mysql2"

mode, host, port, username, password, database = ARGV
login = { host:, port: Integer(port), username:, password:, database: }
$stdout.sync = true

def pause
  puts "open"
  $stdin.gets
end

if mode == "mysql2"
  db = Mysql2::Client.new(login)
  puts "mysql2 #{Mysql2::VERSION}, library #{Mysql2::Client.info[:version]}"
  while $stdin.gets
    db.ping or raise "the ping has failed"
    db.query("BEGIN")
    db.prepare("UPDATE counter SET n = n + ? WHERE id = 1").execute(1)
    pause
    db.query("COMMIT")
    db.prepare("INSERT INTO t (v) VALUES (?)").execute(1)
    puts db.query("SELECT n FROM counter WHERE id = 1").first["n"]
  end
else
  require "active_record"
  ActiveRecord::Base.establish_connection(adapter: "mysql2", **login)
  counter = Class.new(ActiveRecord::Base) { self.table_name = "counter" }
  row = Class.new(ActiveRecord::Base) { self.table_name = "t" }
  puts "mysql2 #{Mysql2::VERSION}, Active Record #{ActiveRecord.version}"
  while $stdin.gets
    n = ActiveRecord::Base.with_connection do |db|
      db.verify!
      counter.transaction do
        counter.lock.find(1).increment!(:n)
        pause
      end
      db.reset!
      row.create!(v: 1)
      counter.find(1).n
    end
    puts n
  end
end
