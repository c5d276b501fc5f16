(** A [merge] at several partitions, each of which joins its share of the values. *)
From Coq Require Import List Permutation Arith Lia.
From Suki Require Import History Conditions Lattices.
Import ListNotations.
Set Implicit Arguments.

Section Merges.
  Context {L M : Type} (eqv : M -> M -> Prop) (merge : L -> L -> L) (merge' : M -> M -> M) (read : L -> M).
  Hypothesis H : semilattice eqv merge'.

  Lemma read_merged : readers_distribute eqv merge merge' read ->
    forall x a, eqv (read (merged merge a x)) (merged merge' (read a) (map read x)).
  Proof.
    intros D. induction x as [|b x IH]; intros a; simpl; [apply (l_refl H)|].
    apply (l_trans H) with (1 := IH (merge a b)). apply (merged_eqv H), D.
  Qed.

  Lemma below_eqv a a' b b' : eqv a a' -> eqv b b' -> below eqv merge' a' b' -> below eqv merge' a b.
  Proof.
    intros E F B. apply (l_trans H) with (merge' a' b'); [now apply (l_merge H)|].
    apply (l_trans H) with b'; [exact B | now apply (l_sym H)].
  Qed.

  (** rule: split-merge *)
  (** kind: refines *)
  (** statement: at(helpers, any, merge(x)) => merge at each partition of at(helpers, any, x) *)
  (** condition: the result takes a single path without a cycle to an output that is observed as a lattice, through reliable sends, unions, merges, and maps that only add or remove a tag *)
  (** needs: readers-distribute *)
  Theorem split_merge n (s : family L) x bottom : readers_distribute eqv merge merge' read -> Permutation (whole n s) x ->
    eqv (merged merge' (read bottom) (map (fun p => read (merged merge bottom (s p))) (seq 0 n)))
        (read (merged merge bottom x)).
  Proof.
    intros D P. apply (l_trans H) with (merged merge' (read bottom) (map read x)); [|apply (l_sym H), (read_merged D)].
    apply (below_antisym H); apply (merged_least H); try exact (proj1 (merged_below H _ _)).
    - intros b I. apply in_map_iff in I as (p & <- & I). apply in_seq in I.
      eapply below_eqv; [apply (read_merged D) | apply (l_refl H) |].
      apply (merged_least H); [exact (proj1 (merged_below H _ _))|]. intros c J. apply in_map_iff in J as (a & <- & J).
      apply (proj2 (merged_below H _ _)), in_map. rewrite <- P. apply whole_in. exists p. split; [lia | exact J].
    - intros b I. apply in_map_iff in I as (a & <- & I). rewrite <- P in I. apply whole_in in I as (p & N & I).
      apply (below_trans H) with (read (merged merge bottom (s p))).
      + eapply below_eqv; [apply (l_refl H) | apply (read_merged D) |]. now apply (proj2 (merged_below H _ _)), in_map.
      + apply (proj2 (merged_below H _ _)), in_map_iff. exists p. split; auto. apply in_seq. lia.
  Qed.
End Merges.

(** Two partitions have one element each. The larger of their sizes is not the size of the union. *)
Theorem without_readers_distribute : Nat.max (length [1]) (length [2]) <> length ([1] ++ [2]).
Proof. discriminate. Qed.

Theorem excluded_readers_distribute : ~ readers_distribute eq (@app nat) Nat.max (@length nat).
Proof. intros D. discriminate (D [1] [2]). Qed.
