package hub

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

// gguf returns a model of one layer whose weights are all 0, in version 3 of the format GGUF.
func gguf(name string) hubtest.File {
	const width, words, uint32Type, float32Type, stringType, arrayType = 64, 259, uint32(4), uint32(6), uint32(8), uint32(9)
	var file bytes.Buffer
	put := func(values ...any) {
		for _, v := range values {
			if text, ok := v.(string); ok {
				v = append(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text...)
			}
			_ = binary.Write(&file, binary.LittleEndian, v) // all values have a fixed size
		}
	}
	put([]byte("GGUF"), uint32(3), uint64(12), uint64(10))
	put("general.architecture", stringType, "llama", "general.name", stringType, name, "tokenizer.ggml.model", stringType, "llama")
	for _, key := range []string{"context_length", "embedding_length", "feed_forward_length"} {
		put("llama."+key, uint32Type, uint32(width))
	}
	put("llama.block_count", uint32Type, uint32(1), "llama.attention.head_count", uint32Type, uint32(1))
	put("llama.attention.layer_norm_rms_epsilon", float32Type, float32(1e-5))
	put("tokenizer.ggml.tokens", arrayType, stringType, uint64(words), "<unk>", "<s>", "</s>")
	for i := range 256 {
		put(fmt.Sprintf("<0x%02X>", i))
	}
	var offset uint64
	tensors := func(rows uint64, names ...string) {
		for _, name := range names {
			put(name+".weight", uint32(2), uint64(width), rows, uint32(0), offset)
			offset += 4 * width * rows
		}
	}
	tensors(words, "token_embd", "output")
	tensors(1, "output_norm", "blk.0.attn_norm", "blk.0.ffn_norm")
	tensors(width, "blk.0.attn_q", "blk.0.attn_k", "blk.0.attn_v", "blk.0.attn_output", "blk.0.ffn_gate", "blk.0.ffn_down", "blk.0.ffn_up")
	file.Write(make([]byte, mib)) // the padding and the weights
	return hubtest.File{Text: file.String(), IsLarge: true}
}

func TestLlamaRunsAModelAlsoAfterACommitAndWithoutTheHub(t *testing.T) {
	c := startCluster(t, "1s")
	run := func(node int) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), os.Getenv("ROOKERY_HUB_LLAMA"),
			"-hf", "acme/tiny", "-p", "a", "-n", "1", "-t", "1", "-no-cnv", "-v")
		cmd.Env = []string{"HOME=" + t.TempDir(), "HF_ENDPOINT=http://" + c.nodes[node].Client + "/hf"}
		if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("the-first-model")) {
			t.Fatalf("llama.cpp has not run the first model: %v\n%s", err, out)
		}
	}
	await := func(commit string) {
		t.Helper()
		testkit.Until(t, "the commit "+commit, func() bool {
			return web.Do(t, transport.RoundTrip, "GET", "http://"+c.nodes[0].Client+api).Header.Get("X-Repo-Commit") == commit
		})
	}
	first := c.hub.Commit(repo, "main", hubtest.Files{"tiny-Q4_K_M.gguf": gguf("the-first-model")})
	run(0)
	await(c.hub.Commit(repo, "main", hubtest.Files{"tiny-Q4_K_M.gguf": gguf("the-second-model")}))
	c.hub.Close()
	await(first)
	run(1)
}
