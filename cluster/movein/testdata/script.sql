/* A schema script as people write it; it relies on the numbers 1, 2 and 3. */
drop schema if exists sample;
create schema sample;
use sample

create table birds (id int auto_increment, name nvarchar(40) not null, seen timestamp null, constraint pk primary key (id)) engine MyISAM;
create table nests (id serial, bird int, note text, primary key (id)); # a comment; with a semicolon
create table scratch (id int primary key);;
drop table if exists scratch, never;
create index by_name on birds (name);
alter table nests add column eggs int default 0, engine = Aria;
create sequence rings;

DELIMITER //
drop procedure if exists add_nest;
create definer = current_user procedure add_nest(b int) begin
  insert into nests (bird) values (b);
  insert into nests (bird, note) values (b, 'second');
end //
DELIMITER ;

set autocommit = 0;
insert into birds (name, seen) values (N'Möwe', '2020-06-01 12:00:00'), ("wren", null), ('ti''t', null);
insert nests set bird = last_insert_id(), note = 'two
lines';
call add_nest(3);
update nests set eggs = id * 2 where bird = 3;
delete from birds where name = 'wren';
commit;
set autocommit = 1;

create table copies (primary key (id)) engine = MEMORY select id, name from birds;
create table empty_nests like nests;
rename table copies to names;
create view occupied as select b.name, n.eggs from birds b join nests n on n.bird = b.id;
create user if not exists watcher identified by 'secret';
grant select on sample.* to watcher;
grant select on occupied to 'watcher'@'%';
flush privileges;
select 'done' as info;
show tables;
