(** The results of one element in one message. A *group* is the list of results of one element, a batch is a list of groups, and a
    message has the results of one batch. *)
From Coq Require Import List Permutation.
From Suki Require Import History.
Import ListNotations.
Set Implicit Arguments.

Lemma concat_concat {A} (x : list (list (list A))) : concat (map (@concat A) x) = concat (concat x).
Proof. induction x as [|batch x IH]; simpl; auto. now rewrite concat_app, IH. Qed.

Lemma concat_perm {A} (x y : list (list A)) : Permutation x y -> Permutation (concat x) (concat y).
Proof.
  induction 1; simpl; eauto using Permutation, Permutation_app_head. rewrite !app_assoc.
  apply Permutation_app_tail, Permutation_app_comm.
Qed.

(** The messages of all partitions arrive in any order, and each of the receiver's [ticks] takes some of them. The source can take
    the same results in each tick, in whole groups. For a scan, there is one tick. *)
(** rule: gather-together *)
(** kind: refines *)
(** statement: at(L, one, x) => flatten of the channels from a list of each batch of at(helpers, d, x) *)
(** condition: as for gather *)
(** needs: none *)
Theorem gather_together {A} n (batches : family (list (list A))) (ticks : list (list (list (list A)))) :
  Permutation (concat ticks) (whole n batches) ->
  exists source : list (list (list A)),
    Permutation (concat source) (concat (whole n batches)) /\
    map (@concat A) source = map (fun tick => concat (map (@concat A) tick)) ticks.
Proof.
  intros P. exists (map (@concat _) ticks). split.
  - rewrite concat_concat. now apply concat_perm.
  - rewrite map_map. apply map_ext. intros tick. now rewrite concat_concat.
Qed.

(** A message has the results of one batch that have one key, which [has_key] selects. The partition of that key takes whole groups of them. *)
(** rule: partition-together *)
(** kind: refines *)
(** statement: at(helpers, hash k, x) => flatten of the channels from a list for each k of each batch of at(L, d, x) *)
(** condition: as for partition *)
(** needs: none *)
Theorem partition_together {A} (has_key : A -> bool) n (batches : family (list (list A)))
    (ticks : list (list (list (list A)))) :
  Permutation (concat ticks) (map (map (filter has_key)) (whole n batches)) ->
  exists source : list (list (list A)),
    Permutation (concat source) (map (filter has_key) (concat (whole n batches))) /\
    map (@concat A) source = map (fun tick => concat (map (@concat A) tick)) ticks.
Proof.
  intros P. exists (map (@concat _) ticks). split.
  - rewrite concat_concat, concat_map. now apply concat_perm.
  - rewrite map_map. apply map_ext. intros tick. now rewrite concat_concat.
Qed.

(** With a message for each result, a tick may take half of the group [[0; 1]]. No batch of whole groups has just that. *)
Theorem counter_gather_together : forall tick rest, Permutation (tick ++ rest) [[0; 1]] -> concat tick <> [0].
Proof.
  intros tick rest P. symmetry in P. apply Permutation_length_1_inv in P.
  destruct tick as [|group tick]; [discriminate|]. injection P as -> _. discriminate.
Qed.

(** The partition of a key gets both results, if they have that key, so the same tick is possible there. *)
Theorem counter_partition_together :
  forall tick rest, Permutation (tick ++ rest) [filter (fun _ => true) [0; 1]] -> concat tick <> [0].
Proof. exact counter_gather_together. Qed.
