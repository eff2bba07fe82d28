// Clients that follow the bucket behind the balancer at base, and report each message to the test.

// reporter returns a function that posts messages in order, each as soon as the earlier ones have arrived.
function reporter(base, name) {
  const waiting = [];
  let busy = false;
  return async message => {
    waiting.push(message);
    if (busy) return;
    busy = true;
    while (waiting.length) await fetch(`${base}/report/${name}`, {method: 'POST', body: JSON.stringify(waiting.splice(0))});
    busy = false;
  };
}

// followSource leaves resuming to the browser.
function followSource(base, token, name) {
  const report = reporter(base, name), source = new EventSource(`${base}/products?events&token=${token}`);
  let fresh;
  source.onopen = () => fresh = true;
  source.addEventListener('cursor', () => {
    if (fresh) report({type: 'open'});
    fresh = false;
  });
  source.onmessage = e => report(JSON.parse(e.data));
}

function followSocket(Socket, base, token, name) {
  const report = reporter(base, name);
  let after = '';
  (function connect() {
    const socket = new Socket(`${base.replace('http', 'ws')}/products?events&token=${token}&after=${after}`);
    let fresh = true;
    socket.onmessage = e => {
      const message = JSON.parse(e.data);
      after = message.id;
      report(fresh && message.type == 'cursor' ? {type: 'open'} : message);
      fresh = false;
    };
    socket.onerror = () => {}; // onclose follows
    socket.onclose = () => setTimeout(connect, 500);
  })();
}

if (globalThis.document) {
  const token = new URLSearchParams(location.search).get('token');
  followSource(location.origin, token, 'chromium-eventsource');
  followSocket(WebSocket, location.origin, token, 'chromium-websocket');
} else {
  const [ws, base, token] = process.argv.slice(2);
  followSocket(require(ws), base, token, 'ws');
}
