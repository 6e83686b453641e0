-- phpMyAdmin SQL Dump
-- A sample in the form of such an export.

SET SQL_MODE = "NO_AUTO_VALUE_ON_ZERO";
START TRANSACTION;
SET time_zone = "+00:00";

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET NAMES utf8mb4 */;

CREATE DATABASE IF NOT EXISTS `sample` DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci;
USE `sample`;

DELIMITER $$
--
-- Procedures
--
CREATE DEFINER=`root`@`localhost` PROCEDURE `count_boats` ()   BEGIN
  SELECT COUNT(*) FROM boats;
END$$

DELIMITER ;

CREATE TABLE `boats` (
  `id` int(11) NOT NULL,
  `harbour` int(11) NOT NULL,
  `engine` varchar(20) DEFAULT 'MyISAM',
  `length` float NOT NULL,
  `photo` blob
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

INSERT INTO `boats` (`id`, `harbour`, `engine`, `length`, `photo`) VALUES
(0, 1, 'it\'s; ü😀', 12.3456, 0x00ff),
(7, 2, NULL, 3, NULL);

DELIMITER $$
CREATE TRIGGER `longer` BEFORE INSERT ON `boats` FOR EACH ROW SET NEW.length = NEW.length + 1
$$
DELIMITER ;

CREATE TABLE `harbours` (
  `id` int(11) NOT NULL,
  `opened` timestamp NOT NULL DEFAULT current_timestamp()
) ENGINE=InnoDB DEFAULT CHARSET=latin1;

INSERT INTO `harbours` (`id`, `opened`) VALUES
(1, '2020-10-25 02:30:00'),
(2, '2021-01-01 00:00:00');

CREATE TABLE `long_boats` (
`id` int(11)
,`length` float
);

CREATE TABLE `notes` (
  `id` int(11) NOT NULL,
  `note` text
) ENGINE=MyISAM DEFAULT CHARSET=utf8;

INSERT INTO `notes` (`id`, `note`) VALUES
(1, 'a\r\nb');

DROP TABLE IF EXISTS `long_boats`;

CREATE ALGORITHM=UNDEFINED DEFINER=`root`@`localhost` SQL SECURITY DEFINER VIEW `long_boats`  AS SELECT `boats`.`id` AS `id`, `boats`.`length` AS `length` FROM `boats` WHERE `boats`.`length` > 10 ;

ALTER TABLE `boats`
  ADD PRIMARY KEY (`id`),
  ADD KEY `harbour` (`harbour`);

ALTER TABLE `harbours`
  ADD PRIMARY KEY (`id`);

ALTER TABLE `notes`
  ADD PRIMARY KEY (`id`);
ALTER TABLE `notes` ADD FULLTEXT KEY `note` (`note`);

ALTER TABLE `boats`
  MODIFY `id` int(11) NOT NULL AUTO_INCREMENT, AUTO_INCREMENT=8;

ALTER TABLE `boats`
  ADD CONSTRAINT `boats_ibfk_1` FOREIGN KEY (`harbour`) REFERENCES `harbours` (`id`);
COMMIT;

/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
