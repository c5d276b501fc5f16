(** What parts have of a sequence. It comes from one instance, and is distributed by a key [k]. For each value of [k] its
    elements are at one part, in their order: [PerKey k]. So the rules for streams that are ordered per key serve
    sequences as well, and whoever reads the order reads it for a key that determines [k]. *)
From Coq Require Import List Permutation Arith.
From Suki Require Import History.
Import ListNotations.
Set Implicit Arguments.

Section Shares.
  Variable hash : Code -> nat.
  Notation held := (held hash).

  (** A sequence at one instance may be moved as one for each [k]. *)
  Theorem sequence_per_key {A} (k : A -> Code) s x : held 1 One Total s x -> held 1 One (PerKey k) s x.
  Proof. simpl. intros -> v. reflexivity. Qed.

  Lemma of_key_flat_map {A B} (f : A -> list B) (k : B -> Code) (k' : A -> Code) v x :
    (forall a b, In b (f a) -> k b = k' a) -> of_key k v (flat_map f x) = flat_map f (of_key k' v x).
  Proof.
    intros E. induction x as [|a x IH]; simpl; auto. rewrite of_key_app, IH.
    destruct (Nat.eqb_spec (k' a) v) as [S|S]; simpl.
    - f_equal. assert (H : forall b, In b (f a) -> k b = v) by (intros b I; now rewrite (E a b I)).
      revert H. generalize (f a) as l. induction l as [|b l J]; simpl; intros H; auto.
      rewrite (H b), Nat.eqb_refl by auto. f_equal. auto.
    - rewrite of_key_nil; auto. intros b I. now rewrite (E a b I).
  Qed.

  (** A stateless operator keeps it, with the key pulled back through the closures. *)
  Theorem shares_stateless {A B} n (f : A -> list B) (k : B -> Code) (k' : A -> Code) s x :
    (forall a b, In b (f a) -> k b = k' a) -> held n (Hash k') (PerKey k') s x ->
    held n (Hash k) (PerKey k) (fun p => flat_map f (s p)) (flat_map f x).
  Proof.
    intros E (S & P). split.
    - intros v. destruct (S v) as (p & L & H & O). exists p. split; auto. split.
      + now rewrite !(of_key_flat_map f k k' v _ E), H.
      + intros q M N. now rewrite (of_key_flat_map f k k' v _ E), O.
    - intros p b L I. apply in_flat_map in I as (a & I & J). rewrite <- (P p a L I). unfold part_of.
      now rewrite (E a b J).
  Qed.

  (** Whoever reads it for a group whose key determines [k] has all of the group, in its order. With [g] the client, that
      is an output. *)
  Theorem shares_of_group {A} n (k g : A -> Code) (f : Code -> Code) s x :
    (forall a, k a = f (g a)) -> held n (Hash k) (PerKey k) s x -> held n (Hash k) (PerKey g) s x.
  Proof.
    intros E (S & P). split; auto. intros u. destruct (S (f u)) as (p & L & H & O). exists p.
    assert (R : forall l, of_key g u l = of_key g u (of_key k (f u) l)).
    { induction l as [|a l IH]; simpl; auto. destruct (Nat.eqb_spec (g a) u) as [G|G].
      - rewrite E, G, Nat.eqb_refl. simpl. rewrite G, Nat.eqb_refl. now f_equal.
      - destruct (k a =? f u); simpl; auto. apply Nat.eqb_neq in G. now rewrite G. }
    split; auto. split.
    - now rewrite R, H, <- R.
    - intros q M N. now rewrite R, O.
  Qed.
End Shares.

(** Orders that parts choose for themselves are those of one sequence: one part after the other. So an order of arrival may be
      decided by parts, if nobody reads it but for a key. *)
Theorem orders_of_parts hash {A} n (k : A -> Code) s : 0 < n ->
    (forall p a, p < n -> In a (s p) -> part_of hash n k a = p) -> held hash n (Hash k) (PerKey k) s (whole n s).
Proof.
  intros N P. assert (U : forall v, hash v mod n < n) by (intros; apply Nat.mod_upper_bound; destruct n; [inversion N|easy]).
  split; [|exact P]. intros v. exists (hash v mod n).
  assert (O : forall q, q < n -> q <> hash v mod n -> of_key k v (s q) = []).
  { intros q L M. apply of_key_nil. intros a I E. apply M. rewrite <- (P q a L I). unfold part_of. now rewrite E. }
  split; [apply U|]. split; [|exact O]. unfold of_key at 2. rewrite <- whole_filter. symmetry.
  apply whole_at with (s := fun p => filter (fun a => k a =? v) (s p)); auto.
Qed.

(** ** Logs by key

    A crash leaves the first [kept p] elements of what part [p] was to write. These logs, one after the other, are the log of a
    source to which they have arrived first: with all that is lost behind them they are the same bag. And each part has, of
    that log, its keys in their order. *)
(** rule: split-log *)
(** kind: refines *)
(** statement: at(helpers, hash k, recover(l)) => each partition recovers its own log l *)
(** condition: the same helpers write l, partitioned by the same k; no other location observes its order; recovered elements are not exchanged before an order is chosen *)
(** needs: none *)
Theorem split_log hash {A} n (k : A -> Code) s x (kept : nat -> nat) : 0 < n -> held hash n (Hash k) NoOrder s x ->
  let logs := fun p => firstn (kept p) (s p) in
  held hash n (Hash k) (PerKey k) logs (whole n logs) /\ exists lost, Permutation (whole n logs ++ lost) x.
Proof.
  intros N (S & P) logs. split.
  - apply orders_of_parts; auto. intros p a L I. apply P; auto.
    rewrite <- (firstn_skipn (kept p) (s p)). apply in_or_app. now left.
  - exists (whole n (fun p => skipn (kept p) (s p))). rewrite <- whole_app. simpl in S. rewrite <- S.
    unfold whole, logs. induction (seq 0 n) as [|p l IH]; simpl; auto. now rewrite firstn_skipn, IH.
Qed.

(** Of a sequence that others know, the parts' logs need not be a prefix: 0 and 1 go to two parts, and only 1 is stored. *)
Theorem counter_split_log : ~ exists lost, whole 2 (fun p => firstn p [p]) ++ lost = [0; 1].
Proof. intros (lost & E). discriminate E. Qed.

(** ** States that consist of tables

    [entry a] is the key that all entries have in their names that [a] looks at, and [S] all entries of all tables with it. *)

Section Entries.
  Context {A B S : Type} (entry : A -> Code) (step : S -> A -> S * list B).

  Definition update (m : Code -> S) (v : Code) (s : S) : Code -> S := fun u => if u =? v then s else m u.

  (** A scan that looks for each element at the entries of one key only: what it yields for each element. *)
  Fixpoint scan (m : Code -> S) (x : list A) : list (A * list B) :=
    match x with
    | [] => []
    | a :: x => let (s, out) := step (m (entry a)) a in (a, out) :: scan (update m (entry a) s) x
    end.

  (** A part that has some entries and all elements that concern them yields for these what the whole would. *)
  Theorem scan_entries (c : Code -> bool) x : forall m m', (forall v, c v = true -> m' v = m v) ->
    scan m' (filter (fun a => c (entry a)) x) = filter (fun ab => c (entry (fst ab))) (scan m x).
  Proof.
    induction x as [|a x IH]; simpl; intros m m' E; auto. destruct (step (m (entry a)) a) as [s out] eqn:T. simpl.
    destruct (c (entry a)) eqn:C; simpl.
    - rewrite (E _ C), T. f_equal. apply IH. intros v D. unfold update. destruct (v =? entry a); auto.
    - apply IH. intros v D. unfold update. destruct (Nat.eqb_spec v (entry a)); auto. congruence.
  Qed.

  (** If each result copies the key of its element, a part yields exactly the results with its keys, in the order of the whole. *)
  Theorem scan_copies_key (k : B -> Code) (c : Code -> bool) x m :
    (forall s a b, In b (snd (step s a)) -> k b = entry a) ->
    flat_map snd (scan m (filter (fun a => c (entry a)) x)) = filter (fun b => c (k b)) (flat_map snd (scan m x)).
  Proof.
    intros K. rewrite (scan_entries c x m m) by auto. revert m. induction x as [|a x IH]; simpl; intros m; auto.
    specialize (K (m (entry a)) a). destruct (step (m (entry a)) a) as [s out]. simpl in *.
    assert (E : filter (fun b => c (k b)) out = if c (entry a) then out else []).
    { induction out as [|b out J]; simpl; [now destruct (c (entry a))|].
      rewrite K, J by (simpl; auto; intros; apply K; now right). now destruct (c (entry a)). }
    rewrite filter_app, E, <- IH. now destruct (c (entry a)).
  Qed.
End Entries.
