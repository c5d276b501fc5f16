(** A sequence that is sent as a bag. Without a crash, the receiver has the same bag. After a crash, it has some elements of
    each partition, and the source must be able to send exactly these first. *)
From Coq Require Import List Permutation Arith Lia.
From Suki Require Import History Conditions Algebra Movement Shares.
Import ListNotations.
Set Implicit Arguments.

(** rule: forget-before-hop *)
(** statement: forget(hop(x)) => hop(forget(x)) *)
(** condition: the network operator is a send from a process; x has its order from an arrival_order that nothing else reads, through such sends and operators with at most one output per input; no end of these sends recovers; from the first scan on, the elements of each key stay in order *)
(** needs: gaps-unobservable *)
Theorem forget_before_hop {A} (sequences : list (tagged A) -> Prop) alive x y :
  forgets Total x y -> gaps_unobservable sequences (via alive y) ->
  forgets Total (via alive x) (via alive y) /\
  exists z count, sequences z /\ forgets Total (firstn count z) (via alive y).
Proof.
  intros (x' & E & P) (z & lost & S & Q). simpl in E. subst x'. split.
  - exists (via alive x). split; [reflexivity|]. unfold via. clear - P.
    induction P; simpl; eauto using Permutation.
    + destruct (alive (fst x)); auto.
    + destruct (alive (fst x)), (alive (fst y)); auto using perm_swap.
  - exists (z ++ lost), (length z). split; auto. exists z. split; auto. simpl.
    now rewrite firstn_app, Nat.sub_diag, firstn_all, app_nil_r.
Qed.

(** The sequences that a function makes of all orders of arrival of [bag]. *)
Definition of_arrivals {A B} (f : list A -> list B) (bag : list A) (z : list B) := exists x, Permutation x bag /\ z = f x.

(** Behind stateless operators, the results of any of the inputs may arrive. Operators with at most one output per input
    never lose a part of an input's results. *)
Theorem gaps_of_stateless {A B} (f : A -> list B) bag arrived lost : Permutation (arrived ++ lost) bag ->
  gaps_unobservable (of_arrivals (flat_map f) bag) (flat_map f arrived).
Proof.
  intros P. exists (flat_map f arrived), (flat_map f lost). split; auto.
  exists (arrived ++ lost). now rewrite flat_map_app.
Qed.

Section Scans.
  Context {A B S : Type} (entry : A -> Code) (step : S -> A -> S * list B).
  Notation scan := (scan entry step).

  Lemma scan_firstn count : forall m x, firstn count (scan m x) = scan m (firstn count x).
  Proof.
    induction count as [|count IH]; intros m [|a x]; simpl; auto. destruct (step (m (entry a)) a). simpl. now rewrite IH.
  Qed.

  Lemma scan_app x y : forall m, exists rest, scan m (x ++ y) = scan m x ++ rest.
  Proof.
    induction x as [|a x IH]; intros m; simpl; eauto. destruct (step (m (entry a)) a) as [s out].
    destruct (IH (update m (entry a) s)) as (rest & E). exists rest. now rewrite E.
  Qed.

  (** Behind a scan by entries, a prefix of each partition's results may arrive. *)
  Theorem gaps_of_scan n (part : Code -> nat) (s : family A) m (kept : nat -> nat) :
    (forall v, part v < n) -> (forall p a, p < n -> In a (s p) -> part (entry a) = p) ->
    gaps_unobservable (of_arrivals (scan m) (whole n s)) (whole n (fun p => firstn (kept p) (scan m (s p)))).
  Proof.
    intros N P. set (first := fun p => firstn (kept p) (s p)). set (late := fun p => skipn (kept p) (s p)).
    destruct (scan_app (whole n first) (whole n late) m) as (lost & E). exists (scan m (whole n first)), lost. split.
    - exists (whole n first ++ whole n late). split; auto. rewrite <- whole_app. apply whole_perm. intros p _.
      unfold first, late. now rewrite firstn_skipn.
    - etransitivity; [symmetry; apply (whole_parts (m := n) (fun ab => part (entry (fst ab)))); auto|].
      apply whole_perm. intros p L. rewrite scan_firstn.
      rewrite <- (scan_entries entry step (fun v => part v =? p) (whole n first) m m) by auto.
      rewrite filter_part with (f := fun a => part (entry a)); auto.
      intros q a M I. apply P; auto. rewrite <- (firstn_skipn (kept q) (s q)). apply in_or_app. now left.
  Qed.
End Scans.

(** Two partitions send the numbers 0 and 1, and only 1 arrives. *)
Theorem without_gaps_unobservable : forall count, ~ Permutation (firstn count [0; 1]) [1].
Proof.
  intros count P. symmetry in P. apply Permutation_length_1_inv in P. destruct count; discriminate P.
Qed.

Theorem excluded_gaps_unobservable : ~ gaps_unobservable (eq [0; 1]) [1].
Proof. intros (x & lost & E & P). symmetry in P. apply Permutation_length_1_inv in P. subst x. discriminate E. Qed.

(** ** Sequences that are sent by key *)

(** [t] has elements with their senders, and is an interleaving of the [n] sequences [c]. *)
Definition interleaves {A} (n : nat) (c : family A) (t : list (nat * A)) :=
  (forall pa, In pa t -> fst pa < n) /\ forall p, p < n -> map snd (filter (fun pa => fst pa =? p) t) = c p.

Lemma interleaves_in {A} n (c : family A) t p a : interleaves n c t -> In (p, a) t -> p < n /\ In a (c p).
Proof.
  intros (B & E) I. assert (L := B _ I). split; auto. rewrite <- (E p L). apply (in_map snd _ (p, a)), filter_In.
  split; auto. apply Nat.eqb_refl.
Qed.

(** A key that only one channel carries has the order of that channel. *)
Lemma interleaves_key {A} n (c : family A) t (k : A -> Code) v p : interleaves n c t -> p < n ->
  (forall q a, q < n -> In a (c q) -> k a = v -> q = p) -> of_key k v (map snd t) = of_key k v (c p).
Proof.
  intros T L U. rewrite <- (proj2 T p L).
  assert (O : forall q a, In (q, a) t -> k a = v -> q = p).
  { intros q a I. destruct (interleaves_in q a T I). now apply U. }
  clear - O. induction t as [|[q a] t IH]; simpl; auto. rewrite IH by (intros; eapply O; simpl; eauto).
  destruct (Nat.eqb_spec q p) as [Q|Q]; simpl; auto. destruct (Nat.eqb_spec (k a) v) as [K|K]; auto.
  destruct Q. apply (O q a); simpl; auto.
Qed.

Lemma of_key_filter {A} (k : A -> Code) (f : Code -> bool) v x :
  of_key k v (filter (fun a => f (k a)) x) = if f v then of_key k v x else [].
Proof.
  induction x as [|a x IH]; simpl; [now destruct (f v)|]. destruct (Nat.eqb_spec (k a) v) as [K|K].
  - rewrite K. destruct (f v) eqn:F; simpl; auto. now rewrite K, Nat.eqb_refl, IH.
  - apply Nat.eqb_neq in K. destruct (f (k a)); simpl; auto. now rewrite K.
Qed.

(** The first half says that the receiver has each key in order. The second one is about a crash, when each of the [n * m] channels
    has delivered a prefix: [c i] are the inputs whose results take channel [i], which their key determines. *)
(** rule: send-by-key *)
(** kind: refines *)
(** statement: at(helpers of B, hash k, hop(x)) => the channels from at(helpers of A, hash k, x), interleaved *)
(** condition: x is a sequence, and both helpers have several partitions; if A is a process, x is sent as forget-before-hop requires *)
(** needs: gaps-unobservable *)
Theorem send_by_key hash {A} n m (k : A -> Code) : 0 < n -> 0 < m ->
  (forall s x t, held hash n (Hash k) (PerKey k) s x ->
     (forall q, q < m -> interleaves n (fun p => filter (fun a => part_of hash m k a =? q) (s p)) (t q)) ->
     held hash m (Hash k) (PerKey k) (fun q => map snd (t q)) x) /\
  (forall B S (step : S -> A -> S * list B) state (c : family A) (kept : nat -> nat),
     (forall i a, i < n * m -> In a (c i) -> part_of hash n k a * m + part_of hash m k a = i) ->
     gaps_unobservable (of_arrivals (scan k step state) (whole (n * m) c))
       (whole (n * m) (fun i => firstn (kept i) (scan k step state (c i))))).
Proof.
  intros N M. assert (U : forall l v, 0 < l -> hash v mod l < l) by (intros; apply Nat.mod_upper_bound; lia). split.
  - intros s x t (S & P) T.
    assert (R : forall q a, q < m -> In a (map snd (t q)) -> part_of hash m k a = q).
    { intros q a L I. apply in_map_iff in I as ([p b] & E & I). simpl in E. subst b.
      destruct (interleaves_in p a (T q L) I) as (_ & J). apply filter_In in J as (_ & J). now apply Nat.eqb_eq. }
    split; [|exact R]. intros v. destruct (S v) as (p & L & H & O). exists (hash v mod m). split; auto. split.
    + rewrite (interleaves_key k (v := v) (T _ (U m v M)) L).
      * unfold part_of. now rewrite (of_key_filter k (fun u => hash u mod m =? hash v mod m)), Nat.eqb_refl.
      * intros q a Q I K. apply filter_In in I as (I & _). destruct (Nat.eq_dec q p) as [|D]; auto.
        assert (J : In a (of_key k v (s q))) by now apply of_key_in. now rewrite O in J.
    + intros q Q D. apply of_key_nil. intros a I K. apply D. rewrite <- (R q a Q I). unfold part_of. now rewrite K.
  - intros B S step state c kept C. apply gaps_of_scan with (part := fun v => hash v mod n * m + hash v mod m); auto.
    intros v. pose proof (U n v N). pose proof (U m v M). nia.
Qed.

(** Two scans by the same key are one such scan, if the first has at most one result for each input. The theorems about the gaps of
    one scan therefore cover any number of stages. *)
Section Stages.
  Context {A B C S T : Type} (entry : A -> Code) (next : B -> Code).
  Context (first : S -> A -> S * option B) (second : T -> B -> T * list C).

  Definition listed (s : S) (a : A) : S * list B :=
    let (s, result) := first s a in (s, match result with Some b => [b] | None => [] end).

  Definition both (st : S * T) (a : A) : S * T * list C :=
    match first (fst st) a with
    | (s, Some b) => let (t, out) := second (snd st) b in (s, t, out)
    | (s, None) => (s, snd st, [])
    end.

  Theorem scans_compose x : (forall s a b, snd (first s a) = Some b -> next b = entry a) ->
    forall m ms mt, (forall v, m v = (ms v, mt v)) ->
    flat_map snd (scan next second mt (flat_map snd (scan entry listed ms x))) = flat_map snd (scan entry both m x).
  Proof.
    intros K. induction x as [|a x IH]; intros m ms mt E; simpl; auto. unfold listed at 1, both at 1. rewrite E. simpl.
    specialize (K (ms (entry a)) a). destruct (first (ms (entry a)) a) as [s [b|]]; simpl in *.
    - rewrite (K b eq_refl). destruct (second (mt (entry a)) b) as [t out]. simpl. f_equal. apply IH.
      intros v. unfold update. destruct (v =? entry a); auto.
    - apply IH. intros v. unfold update. destruct (Nat.eqb_spec v (entry a)); subst; auto.
  Qed.
End Stages.
