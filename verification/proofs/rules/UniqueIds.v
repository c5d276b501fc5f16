(** IDs that need only be unique. Each partition has its own counter, and issues only greater numbers that are routed to itself. *)
From Coq Require Import List Arith Lia.
From Suki Require Import History Shares.
Import ListNotations.
Set Implicit Arguments.

(** The number of partitions, the hash function that routes IDs to them, the counter of each, and all IDs so far, the latest first. *)
Record issuers := Issuers { parts : nat; routing : Code -> nat; counter : nat -> nat; issued : list nat }.

Definition owner (c : issuers) (id : nat) := routing c id mod parts c.

(** A partition may skip any numbers, such as locked keys. A migration may change the partitions and the routing. It sets every new
    counter to at least the greatest old one. *)
Inductive issuing : issuers -> Prop :=
| issuing_start n hash first : 0 < n -> issuing (Issuers n hash first [])
| issuing_next c p id : issuing c -> owner c id = p -> counter c p < id ->
    issuing (Issuers (parts c) (routing c) (update (counter c) p id) (id :: issued c))
| issuing_migrate c n hash restarted : issuing c -> 0 < n -> (forall p q, p < parts c -> q < n -> counter c p <= restarted q) ->
    issuing (Issuers n hash restarted (issued c)).

Lemma issued_below_counter c : issuing c -> 0 < parts c /\ forall id, In id (issued c) -> id <= counter c (owner c id).
Proof.
  unfold owner. induction 1 as [|c p id _ (N & IH) O L|c n hash restarted _ (N & IH) M R]; simpl; split; try easy.
  - unfold owner, update in *. intros old [<-|I]; [now rewrite O, Nat.eqb_refl|].
    specialize (IH old I). destruct (Nat.eqb_spec (routing c old mod parts c) p) as [E|E]; auto. rewrite E in IH. lia.
  - intros id I. apply (Nat.le_trans _ _ _ (IH id I)), R; apply Nat.mod_upper_bound; lia.
Qed.

(** No ID is issued twice, by any partitions and across any number of migrations. *)
Theorem unique_ids c : issuing c -> NoDup (issued c).
Proof.
  induction 1 as [|c p id H IH <- L|]; simpl; auto; constructor; auto. intros I. apply (issued_below_counter H) in I. lia.
Qed.

(** A migration must raise all counters. Here partition 1 of 2 has issued the ID 1, and the only new partition keeps the counter of
    partition 0, so it may issue that ID again. *)
Theorem counter_unique_ids : exists c id, issuing c /\ In id (issued c) /\
  let migrated := Issuers 1 (routing c) (counter c) (issued c) in counter migrated (owner migrated id) < id.
Proof.
  eexists. exists 1. split.
  - apply (@issuing_next (Issuers 2 (fun id => id) (fun _ => 0) []) 1 1); auto. apply issuing_start. lia.
  - cbv. auto.
Qed.
