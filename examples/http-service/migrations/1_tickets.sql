CREATE TABLE concerts (id int PRIMARY KEY, seats int NOT NULL);
CREATE TABLE tickets (concert int NOT NULL, customer text NOT NULL);
